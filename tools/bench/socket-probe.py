"""The server and the clients of the `localhost` benchmark.

Usage: socket-probe.py MEASUREMENT COUNT [HOST:PORT], or socket-probe.py serve PORT.
A measurement prints one number. Without an address, it starts its own server.
"""
import os
import signal
import socket
import statistics
import struct
import sys
import threading
import time

# The number of bytes that follow the request, and the size of the response.
REQUEST = struct.Struct("QQ")
# Random, because ssh compresses on slow links.
BLOCK = memoryview(os.urandom(1 << 18))


def send(connection, size):
    for offset in range(0, size, len(BLOCK)):
        connection.sendall(BLOCK[: size - offset])


def receive(connection, size):
    buffer = bytearray(min(size, len(BLOCK)))
    while size > 0:
        count = connection.recv_into(buffer)
        if count == 0:
            raise EOFError(f"{size} bytes are missing")
        size -= count


def serve(server):
    signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGALRM])
    server.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    while True:
        with server.accept()[0] as connection:
            while request := connection.recv(REQUEST.size, socket.MSG_WAITALL):
                request_size, response_size = REQUEST.unpack(request)
                receive(connection, request_size)
                send(connection, response_size)


def exchange(connection, request_size=0, response_size=1):
    connection.sendall(REQUEST.pack(request_size, response_size))
    send(connection, request_size)
    receive(connection, response_size)


def time_ms(function, *arguments):
    start = time.perf_counter()
    function(*arguments)
    return 1000 * (time.perf_counter() - start)


def time_connect(address):
    with socket.socket() as connection:
        elapsed = time_ms(connection.connect, address)
        exchange(connection)
        return elapsed


def time_listen():
    with socket.socket() as server:
        server.bind(("127.0.0.1", 0))
        return time_ms(server.listen)


def time_exchange(address, *sizes):
    with socket.create_connection(address) as connection:
        connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        exchange(connection)
        return time_ms(exchange, connection, *sizes)


def count_interrupted(count, address):
    """Python's handlers lack SA_RESTART, and it assumes that an interrupted connect continues."""
    signal.signal(signal.SIGALRM, lambda *_: None)
    signal.setitimer(signal.ITIMER_REAL, 0.01, 0.01)
    failures = 0
    for _ in range(count):
        try:
            time_connect(address)
        except BrokenPipeError:
            failures += 1
    signal.setitimer(signal.ITIMER_REAL, 0)
    return failures


def find_server(destination=None):
    if destination:
        host, port = destination.split(":")
        return socket.gethostbyname(host), int(port)
    server = socket.create_server(("127.0.0.1", 0))
    threading.Thread(target=serve, args=[server], daemon=True).start()
    return server.getsockname()


def measure(name, count, address):
    """Returns a median time in ms, the MB/s for `count` MB, or the percentage of failures."""
    return {
        "connect": lambda: statistics.median(time_connect(address) for _ in range(count)),
        "request": lambda: statistics.median(time_exchange(address) for _ in range(count)),
        "listen": lambda: statistics.median(time_listen() for _ in range(count)),
        "send": lambda: 1000 * count / time_exchange(address, count * 10**6, 1),
        "receive": lambda: 1000 * count / time_exchange(address, 0, count * 10**6),
        "interrupt": lambda: 100 * count_interrupted(count, address) / count,
    }[name]()


if sys.argv[1] == "serve":
    listener = socket.create_server(("", int(sys.argv[2])))
    if os.fork() == 0:
        serve(listener)
else:
    print(measure(sys.argv[1], int(sys.argv[2]), find_server(*sys.argv[3:])))
