"""Loopback ports for tests that run in parallel and restart their servers."""

import contextlib
import random
import socket

# Below the ephemeral range, so that no outgoing connection takes a port while its server is down.
PORTS = range(25_000, 31_000)
_reservations: list[socket.socket] = []


def free_port() -> int:
    """An unused port, reserved against other tests by an abstract Unix socket that lasts until this process exits."""
    for port in random.SystemRandom().sample(PORTS, 1000):
        reservation = socket.socket(socket.AF_UNIX)
        with contextlib.suppress(OSError), socket.socket() as probe:
            reservation.bind(f"\0squall-test-port-{port}")
            probe.bind(("127.0.0.1", port))
            _reservations.append(reservation)
            return port
        reservation.close()
    raise OSError(f"no free port between {PORTS[0]} and {PORTS[-1]}")


def free_base_port(offsets: tuple[int, ...]) -> int:
    """A port to which each offset can be added. Those ports are unused, and reserved as above."""
    for base in random.SystemRandom().sample(PORTS[: -max(offsets)], 1000):
        with contextlib.suppress(OSError), contextlib.ExitStack() as reserved:
            held = [reserved.enter_context(socket.socket(socket.AF_UNIX)) for _ in offsets]
            for reservation, offset in zip(held, offsets, strict=True):
                reservation.bind(f"\0squall-test-port-{base + offset}")
                socket.create_server(("127.0.0.1", base + offset)).close()
            reserved.pop_all()
            _reservations.extend(held)
            return base
    raise OSError(f"no free ports between {PORTS[0]} and {PORTS[-1]}")
