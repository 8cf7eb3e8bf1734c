/*
 * delay TAP TAP FILE: creates two tap interfaces, and passes each packet from one to the other after a delay. FILE
 * holds the delay of one direction, as a 64-bit number of nanoseconds, and may be overwritten at any time.
 *
 * This stands in for tc-netem(8), which many kernels lack. See link.ts.
 */
#define _GNU_SOURCE
#include <fcntl.h>
#include <linux/if.h>
#include <linux/if_tun.h>
#include <poll.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <time.h>
#include <unistd.h>

/*
 * The size limit of a packet, and the nanoseconds in a second. With segmentation offload, a packet has up to 64 KiB,
 * plus the headers of the link.
 */
enum { PACKET_BYTES_MAX = 65536 + 256, SECOND_NS = 1000000000 };

struct packet {
	struct packet *next;
	int64_t due_ns;
	size_t length;
	char bytes[];
};

/* The packets that are on their way from the descriptor `from` to the descriptor `to`. */
struct queue {
	int from, to;
	struct packet *first, *last;
};

static int64_t now_ns(void)
{
	struct timespec now;
	clock_gettime(CLOCK_MONOTONIC, &now);
	return (int64_t)now.tv_sec * SECOND_NS + now.tv_nsec;
}

static _Noreturn void fail(const char *what)
{
	perror(what);
	exit(1);
}

/*
 * Creates a tap interface, and returns its descriptor. The offloads let TCP pass large packets without checksums, so a
 * gigabit per second takes little CPU time.
 */
static int create_tap(const char *name)
{
	struct ifreq request = {.ifr_flags = IFF_TAP | IFF_NO_PI | IFF_VNET_HDR};
	snprintf(request.ifr_name, sizeof request.ifr_name, "%s", name);
	int tap = open("/dev/net/tun", O_RDWR | O_NONBLOCK);
	if (tap < 0 || ioctl(tap, TUNSETIFF, &request) < 0 ||
	    ioctl(tap, TUNSETOFFLOAD, TUN_F_CSUM | TUN_F_TSO4 | TUN_F_TSO6) < 0)
		fail("cannot create a tap interface with /dev/net/tun");
	return tap;
}

static void receive_packets(struct queue *queue, int64_t delay_ns)
{
	static char bytes[PACKET_BYTES_MAX];
	for (ssize_t length; (length = read(queue->from, bytes, sizeof bytes)) > 0;) {
		struct packet *packet = malloc(sizeof *packet + (size_t)length);
		if (packet == NULL)
			fail("malloc");
		*packet = (struct packet){.due_ns = now_ns() + delay_ns, .length = (size_t)length};
		memcpy(packet->bytes, bytes, packet->length);
		*(queue->first == NULL ? &queue->first : &queue->last->next) = packet;
		queue->last = packet;
	}
}

/* Sends the packets that are due. Returns when the next one is, or INT64_MAX. */
static int64_t send_packets(struct queue *queue)
{
	for (struct packet *packet; (packet = queue->first) != NULL; free(packet)) {
		if (packet->due_ns > now_ns())
			return packet->due_ns;
		if (write(queue->to, packet->bytes, packet->length) < 0) {
			/* The interface is down, so the packet is lost. */
		}
		queue->first = packet->next;
	}
	return INT64_MAX;
}

int main(int argc, char **argv)
{
	if (argc != 4) {
		fputs("usage: delay TAP TAP FILE\n", stderr);
		return 2;
	}
	const volatile int64_t *delay_ns =
		mmap(NULL, sizeof *delay_ns, PROT_READ, MAP_SHARED, open(argv[3], O_RDONLY), 0);
	if (delay_ns == MAP_FAILED)
		fail(argv[3]);
	/* By default, timers may be 50 microseconds late, which is a third of a LAN's delay. */
	prctl(PR_SET_TIMERSLACK, 1000);
	struct pollfd taps[] = {{create_tap(argv[1]), POLLIN, 0}, {create_tap(argv[2]), POLLIN, 0}};
	struct queue queues[] = {{.from = taps[0].fd, .to = taps[1].fd},
	                         {.from = taps[1].fd, .to = taps[0].fd}};
	for (;;) {
		int64_t next_ns = INT64_MAX;
		for (int i = 0; i < 2; i += 1) {
			if (taps[i].revents)
				receive_packets(&queues[i], *delay_ns);
			int64_t due_ns = send_packets(&queues[i]);
			next_ns = due_ns < next_ns ? due_ns : next_ns;
		}
		int64_t wait_ns = next_ns - now_ns();
		if (wait_ns < 0)
			wait_ns = 0;
		struct timespec wait = {wait_ns / SECOND_NS, wait_ns % SECOND_NS};
		ppoll(taps, 2, next_ns == INT64_MAX ? NULL : &wait, NULL);
	}
}
