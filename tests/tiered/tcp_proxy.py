"""tcp_proxy.py PORT TARGET_PORT: forwards loopback connections. Killing it breaks the transfers in flight, like a server's crash."""

import contextlib
import socket
import sys
import threading


def forward(source, destination):
    with contextlib.suppress(OSError):
        while data := source.recv(1 << 18):
            destination.sendall(data)
    with contextlib.suppress(OSError):
        destination.shutdown(socket.SHUT_WR)


def relay(client, target_port):
    with client, socket.create_connection(("127.0.0.1", target_port)) as server:
        for end in (client, server):
            end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        requests = threading.Thread(target=forward, args=(client, server))
        requests.start()
        forward(server, client)
        requests.join()


if __name__ == "__main__":
    with socket.create_server(("127.0.0.1", int(sys.argv[1]))) as listener:
        while True:
            threading.Thread(target=relay, args=(listener.accept()[0], int(sys.argv[2]))).start()
