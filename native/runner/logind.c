/*
 * Makes four fixed D-Bus calls. The runner is a static program on a node where nothing is installed, and before
 * version 257, systemd has no tool with which a user can wait for a signal.
 * Source: https://dbus.freedesktop.org/doc/dbus-specification.html#message-protocol
 */
#include "logind.h"

#include <string.h>
#include <sys/socket.h>

#include "descriptors.h"

#define BUS "org.freedesktop.DBus"
#define LOGIND "org.freedesktop.login1"
#define MANAGER LOGIND ".Manager"

enum { METHOD_CALL = 1, METHOD_RETURN = 2, SIGNAL = 4 };
enum { PATH = 1, INTERFACE = 2, MEMBER = 3, DESTINATION = 6, SIGNATURE = 8 };

/* The fixed header of a D-Bus message. All supported architectures are little-endian. */
struct header {
	uint8_t byte_order, type, flags, version;
	uint32_t body_bytes, serial, fields_bytes;
};

static void align(struct buffer *buffer, size_t boundary)
{
	buffer_append(buffer, (uint8_t[8]){0}, -buffer_length(buffer) % boundary);
}

static void put_text(struct buffer *buffer, const char *text, size_t length_bytes)
{
	uint32_t length = (uint32_t)strlen(text);
	align(buffer, length_bytes);
	buffer_append(buffer, &length, length_bytes);
	buffer_append(buffer, text, length + 1);
}

static void put_header_field(struct buffer *buffer, char code, char type, const char *value)
{
	align(buffer, 8);
	buffer_append(buffer, (char[]){code, 1, type, 0}, 4);
	put_text(buffer, value, type == 'g' ? 1 : 4);
}

/* Calls a method of the bus or of logind. `signature` has an `s` for each argument. */
static void call(struct link *bus, const char *interface, const char *member, const char *signature,
                 const char *const arguments[])
{
	static uint32_t serial;
	struct buffer rest = {0};
	struct header header = {.byte_order = 'l', .type = METHOD_CALL, .version = 1, .serial = ++serial};
	bool is_for_bus = strcmp(interface, BUS) == 0;
	put_header_field(&rest, DESTINATION, 's', is_for_bus ? BUS : LOGIND);
	put_header_field(&rest, PATH, 'o', is_for_bus ? "/org/freedesktop/DBus" : "/org/freedesktop/login1");
	put_header_field(&rest, INTERFACE, 's', interface);
	put_header_field(&rest, MEMBER, 's', member);
	put_header_field(&rest, SIGNATURE, 'g', signature);
	header.fields_bytes = (uint32_t)buffer_length(&rest);
	align(&rest, 8);
	size_t body_offset = buffer_length(&rest);
	for (size_t i = 0; signature[i] != '\0'; i += 1)
		put_text(&rest, arguments[i], 4);
	header.body_bytes = (uint32_t)(buffer_length(&rest) - body_offset);
	buffer_append(&bus->queued, &header, sizeof header);
	buffer_append(&bus->queued, buffer_front(&rest), buffer_length(&rest));
	buffer_free(&rest);
	link_flush(bus);
}

void logind_connect(struct link *bus)
{
	static const char handshake[] = "\0AUTH EXTERNAL\r\nDATA\r\nNEGOTIATE_UNIX_FD\r\nBEGIN\r\n";
	bus->input = bus->output =
		connect_unix_socket("/run/dbus/system_bus_socket", SOCK_STREAM | SOCK_NONBLOCK);
	if (bus->input < 0)
		return;
	buffer_append(&bus->queued, handshake, sizeof handshake - 1);
	call(bus, BUS, "Hello", "", NULL);
	call(bus, BUS, "AddMatch", "s", (const char *[]){"sender='" LOGIND "',member='PrepareForShutdown'"});
	call(bus, MANAGER, "Inhibit", "ssss",
	     (const char *[]){"shutdown", "dsh", "Commands save their state", "delay"});
}

bool logind_reports_shutdown(struct link *bus)
{
	static const uint8_t true_variant[] = {1, 'b', 0, 0, 1, 0, 0, 0};
	static bool has_seen_message;
	struct header header;
	bool is_shutting_down = false;
	/* The first descriptor that arrives is the lock. */
	static int lock = -1;
	if (link_receive(bus, lock < 0 ? &lock : NULL) != LINK_OPEN)
		close_descriptor(&bus->input);
	while (buffer_length(&bus->received) >= sizeof header) {
		memcpy(&header, buffer_front(&bus->received), sizeof header);
		/* Skip the responses to the handshake, which are text. */
		if (!has_seen_message && header.byte_order != 'l') {
			buffer_consume(&bus->received, 1);
			continue;
		}
		has_seen_message = true;
		size_t body_offset = sizeof header + (header.fields_bytes + 7) / 8 * 8;
		if (header.byte_order != 'l')
			close_descriptor(&bus->input);
		if (bus->input < 0 || buffer_length(&bus->received) < body_offset + header.body_bytes)
			break;
		/* Any user can send a signal, but only logind can respond to this call. */
		if (header.type == SIGNAL)
			call(bus, BUS ".Properties", "Get", "ss",
			     (const char *[]){MANAGER, "PreparingForShutdown"});
		if (header.type == METHOD_RETURN && header.body_bytes == sizeof true_variant)
			is_shutting_down |= memcmp(buffer_front(&bus->received) + body_offset, true_variant,
			                           sizeof true_variant) == 0;
		buffer_consume(&bus->received, body_offset + header.body_bytes);
	}
	return is_shutting_down;
}
