"""Run the real pip without importing it each time, which is most of its CPU time.

With the argument "serve", this imports pip and forks for each request until standard input
closes. Otherwise it stands in for the pip script and sends a request. WARM_PIP names the socket.
"""

import marshal
import os
import socket
import sys


def request(server):
    server.connect(os.environ["WARM_PIP"])
    process = (sys.argv, dict(os.environ), os.getcwd(), os.umask(0))
    socket.send_fds(server, [marshal.dumps(process)], [0, 1, 2])
    return server.recv(1)[0]


def answer(client, main):
    data, streams, _, _ = socket.recv_fds(client, 1 << 17, 3)
    sys.argv, environ, cwd, umask = marshal.loads(data)
    for number, stream in enumerate(streams):
        os.dup2(stream, number)
    os.environ.clear()
    os.environ.update(environ)
    os.chdir(cwd)
    os.umask(umask)
    try:
        status = main()
    except SystemExit as stop:
        status = stop.code
    sys.stdout.flush()
    sys.stderr.flush()
    client.send(bytes([status]))


def serve(listener):
    import gc
    import importlib
    import select

    for name in (
        "commands.install",
        "commands.list",
        "commands.uninstall",
        "metadata.importlib",
        "resolution.resolvelib.resolver",
    ):
        importlib.import_module("pip._internal." + name)
    main = importlib.import_module("pip._internal.cli.main").main
    gc.freeze()
    listener.bind(os.environ["WARM_PIP"])
    listener.listen()
    print("ready", flush=True)
    while sys.stdin not in select.select([sys.stdin, listener], [], [])[0]:
        with listener.accept()[0] as client:
            if os.fork() == 0:
                answer(client, main)
                os._exit(0)
            os.wait()


with socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET) as endpoint:
    sys.exit((serve if sys.argv[1:] == ["serve"] else request)(endpoint))
