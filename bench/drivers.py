"""Starts the drivers in peers/, and their servers and proxies. Each process ends with the ExitStack that it is given."""
import socket
import subprocess
import sys
import tempfile


def start(stack, command, **options):
    process = stack.enter_context(subprocess.Popen(command, text=True, **options))
    stack.callback(process.kill)
    return process


def start_driver(stack, command):
    return start(stack, command, stdin=subprocess.PIPE, stdout=subprocess.PIPE)


def start_server(stack):
    """Returns the port of a new server that has the token for peer_floor."""
    with socket.create_server(("127.0.0.1", 0)) as probe:
        port = str(probe.getsockname()[1])
    folder = stack.enter_context(tempfile.TemporaryDirectory())
    server = start(stack, ["redis-server", "--bind", "127.0.0.1", "--port", port, "--save", ""],
                   cwd=folder, stdout=subprocess.PIPE)
    if not any("Ready to accept connections" in line for line in server.stdout):
        raise SystemExit(f"redis-server did not start on port {port}")
    subprocess.check_output(["redis-cli", "-p", port, "LPUSH", "token", "1"])
    return port


def start_delay(stack, program, port):
    """Returns the port of a proxy through which the server is 1 ms away."""
    return read_line(start_driver(stack, [program, port])).strip()


def read_line(driver):
    return driver.stdout.readline() or sys.exit(f"{driver.args[0]} ended early")


def in_rotation(libraries, rounds):
    """Yields each library once in every round, so that a slow moment of the machine does not fall on one of them alone."""
    for index in range(rounds):
        first = index % len(libraries)
        yield from libraries[first:] + libraries[:first]
