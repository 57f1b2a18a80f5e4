"""The WS-Management service of Windows, for winrm and psrp. It runs no PowerShell: it answers a
module with its arguments, and a command with its first line."""
import base64
import json
import re
import struct
import uuid
import xml.etree.ElementTree as ET
from xml.sax.saxutils import escape

SHELL = 'http://schemas.microsoft.com/wbem/wsman/1/windows/shell'
ENVELOPE = (
    '<s:Envelope xmlns:s="http://www.w3.org/2003/05/soap-envelope" xmlns:a="http://schemas.xmlsoap.org/ws/2004/08/addressing"'
    ' xmlns:x="http://schemas.xmlsoap.org/ws/2004/09/transfer" xmlns:w="http://schemas.dmtf.org/wbem/wsman/1/wsman.xsd"'
    f' xmlns:rsp="{SHELL}"><s:Header><a:RelatesTo>%s</a:RelatesTo></s:Header><s:Body>%s</s:Body></s:Envelope>')
# Message types of the PowerShell Remoting Protocol.
CAPABILITY, POOL_STATE, OUTPUT, PIPELINE_STATE = 0x10002, 0x21005, 0x41004, 0x41006

received: dict[str, bytes] = {}  # by command id


def answer(request: bytes) -> str:
    root = ET.fromstring(request)
    action = root.findtext('.//{*}Action').rpartition('/')[2]
    psrp = 'powershell' in root.findtext('.//{*}ResourceURI')
    command = next((e.get('CommandId') for e in root.iter() if e.get('CommandId')), None)
    body = ''
    if action == 'Create':
        body = (f'<x:ResourceCreated><a:ReferenceParameters><w:SelectorSet><w:Selector Name="ShellId">{uuid.uuid4()}</w:Selector>'
                '</w:SelectorSet></a:ReferenceParameters></x:ResourceCreated>')
    elif action == 'Command':
        command = command or str(uuid.uuid4())
        data = base64.b64decode(root.findtext('.//{*}Arguments').split()[-1])
        received[command] = data if psrp else data.decode('utf-16-le').encode()
        body = f'<rsp:CommandResponse><rsp:CommandId>{command}</rsp:CommandId></rsp:CommandResponse>'
    elif action == 'Send':
        received[command] += base64.b64decode(root.findtext('.//{*}Stream') or '')
    elif action == 'Receive':
        data = psrp_output(command) if psrp else run(received[command].decode()).encode()
        body = (f'<rsp:ReceiveResponse><rsp:Stream Name="stdout">{base64.b64encode(data).decode()}</rsp:Stream>'
                f'<rsp:CommandState State="{SHELL}/CommandState/Done"><rsp:ExitCode>0</rsp:ExitCode></rsp:CommandState></rsp:ReceiveResponse>')
    return ENVELOPE % (root.findtext('.//{*}MessageID'), body)


def run(script: str) -> str:
    at = re.search(r'"complex_args",\s*"Value":\s*', script)
    if not at:
        return script.splitlines()[0]
    args, _ = json.JSONDecoder().raw_decode(script, at.end())
    if args['_ansible_module_name'].endswith('setup'):
        return json.dumps({'ansible_facts': {'ansible_os_family': 'Windows', 'ansible_env': {'TEMP': 'C:\\Temp'}}})
    return json.dumps({
        'changed': False, 'arguments': {k: v for k, v in args.items() if not k.startswith('_')}, 'check': args['_ansible_check_mode'],
        'become': re.findall(r'"(?:BecomeUser|LogonType)":\s*"(\w+)"', script), 'become_secret': 'enable-secret' in script})


def psrp_output(command: str | None) -> bytes:
    def message(kind: int, xml: str) -> bytes:
        data = struct.pack('<II', 1, kind) + bytes(16) + (uuid.UUID(command).bytes_le if command else bytes(16)) + xml.encode()
        return struct.pack('>QQBI', kind, 0, 3, len(data)) + data

    def properties(kind: int, xml: str) -> bytes:
        return message(kind, f'<Obj RefId="0"><MS>{xml}</MS></Obj>')

    if not command:
        versions = ''.join(f'<Version N="{n}">2.3</Version>' for n in ('protocolversion', 'PSVersion', 'SerializationVersion'))
        return properties(CAPABILITY, versions) + properties(POOL_STATE, '<I32 N="RunspaceState">2</I32>')
    fragments, joined = received[command], b''
    while fragments:
        end = 21 + int.from_bytes(fragments[17:21])
        joined, fragments = joined + fragments[21:end], fragments[end:]
    script = joined.decode(errors='replace').partition('<S N="Cmd">')[2].replace('_x000A_', '\n')
    return message(OUTPUT, f'<S>{escape(run(script))}</S>') + properties(PIPELINE_STATE, '<I32 N="PipelineState">4</I32>')
