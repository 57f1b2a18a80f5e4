"""stop_servers.py NAMESPACE STATEFULSET IMAGE: stops all servers, unless they already have that image.

It deletes the StatefulSet, which Helm then creates again, and which finds its volumes by their names.
Scaling to zero would take the field replicas from Helm, which fails on such conflicts with server-side apply.
"""

import json
import os
import ssl
import sys
import time
from contextlib import closing
from http import HTTPStatus
from http.client import HTTPSConnection
from pathlib import Path
from typing import Any

ACCOUNT = Path('/var/run/secrets/kubernetes.io/serviceaccount')


def call(method: str, path: str, body: str | None = None) -> Any:
    """Returns the response of the API server, or None if the object does not exist."""
    # The default context of Python 3.13 rejects the certificates of older clusters.
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.load_verify_locations(ACCOUNT / 'ca.crt')
    token = (ACCOUNT / 'token').read_text().strip()
    host, port = os.environ['KUBERNETES_SERVICE_HOST'], int(os.environ['KUBERNETES_SERVICE_PORT'])

    with closing(HTTPSConnection(host, port, timeout=30, context=context)) as connection:
        connection.request(method, path, body, {'Authorization': f'Bearer {token}', 'Content-Type': 'application/json'})
        response = connection.getresponse()
        text = response.read().decode()
    if response.status == HTTPStatus.NOT_FOUND:
        return None
    if response.status >= HTTPStatus.MULTIPLE_CHOICES:
        sys.exit(f'{method} {path} failed with status {response.status}: {text}')
    return json.loads(text)


def main(namespace: str, name: str, image: str) -> None:
    path = f'/apis/apps/v1/namespaces/{namespace}/statefulsets/{name}'
    servers = call('GET', path)
    if servers is None:
        return

    images = [container['image'] for container in servers['spec']['template']['spec']['containers']]
    # After a timeout, a rollback must not update a StatefulSet that is about to disappear.
    stopping = 'deletionTimestamp' in servers['metadata']
    if image in images and not stopping:
        print('The image is unchanged, so the servers keep running.')
        return

    print('Waiting for all servers to finish their runs and stop.', flush=True)
    # In the foreground, the StatefulSet exists until its last pod is gone.
    call('DELETE', path, json.dumps({'propagationPolicy': 'Foreground'}))
    while call('GET', path) is not None:
        time.sleep(1)
    print('All servers have stopped.')


if __name__ == '__main__':
    main(*sys.argv[1:])
