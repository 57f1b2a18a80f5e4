"""mocks.py LOG: serves a switch, Windows, a RESTCONF API, Slack, Logstash and an OpenTelemetry
collector on loopback. It prints its ports, appends what it gets to LOG, and ends with its input."""
import base64
import http.server
import json
import socketserver
import sys
import threading

import mock_switch
import mock_windows
from opentelemetry.proto.collector.trace.v1.trace_service_pb2 import ExportTraceServiceRequest

LOGIN = 'Basic ' + base64.b64encode(b'admin:login-secret').decode()


class Server(socketserver.ThreadingTCPServer):
    daemon_threads = True

    def log(self, line: str) -> None:
        with open(sys.argv[1], 'a') as f:
            f.write(line + '\n')


class Web(http.server.BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        body = self.rfile.read(int(self.headers.get('Content-Length', 0)))
        status, text = 200, ''
        if self.path == '/slack':
            self.server.log('slack ' + json.dumps(json.loads(body)['attachments']))
        elif self.path == '/v1/traces':
            for span in ExportTraceServiceRequest.FromString(body).resource_spans[0].scope_spans[0].spans:
                task = sorted((a.key, a.value.string_value) for a in span.attributes if a.key.startswith('ansible.task'))
                self.server.log(f'span {span.name} {span.status.code} {task}')
        elif self.headers.get('Authorization') != LOGIN:
            status = 401
        elif self.path == '/wsman':
            text = mock_windows.answer(body)
        else:
            text = json.dumps({'path': self.path})
        self.send_response(status)
        self.send_header('Content-Length', str(len(text.encode())))
        self.end_headers()
        self.wfile.write(text.encode())

    do_GET = do_POST

    def log_message(self, *args: object) -> None:
        pass


class Logstash(socketserver.StreamRequestHandler):
    def handle(self) -> None:
        for event in map(json.loads, self.rfile):
            self.server.log('logstash %s' % [event.get(k) for k in ('ansible_type', 'status', 'ansible_host', 'ansible_task', 'ansible_changed')])


servers = [Server(('127.0.0.1', 0), handler) for handler in (Web, mock_switch.Switch, Logstash)]
for server in servers:
    threading.Thread(target=server.serve_forever, daemon=True).start()
print(*(server.server_address[1] for server in servers), flush=True)
sys.stdin.read()
