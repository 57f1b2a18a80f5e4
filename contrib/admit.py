#!/usr/bin/env python3
"""An example of relay.admit: it admits hosts by an identity document that their cloud has signed.

Usage: admit.py PUBLIC_KEY ACCOUNT PREFIX

The proof is {"document": TEXT, "signature": BASE64}. The document is JSON with accountId,
instanceId and region, and the signature is RSA or ECDSA with SHA-256. A host is named
PREFIX-INSTANCE, and joins the group of its region. Exit status 1 refuses the host.
"""

import base64
import json
import os
import subprocess
import sys

MAX_SIGNATURE = 2048  # bytes; it fits into a pipe


def signed(public_key: str, document: bytes, signature: bytes) -> bool:
    """Report whether the signature is valid. It passes through a pipe, so no file has it."""
    if len(signature) > MAX_SIGNATURE:
        return False
    reader, writer = os.pipe()
    os.write(writer, signature)
    os.close(writer)
    command = ["openssl", "dgst", "-sha256", "-verify", public_key, "-signature", f"/dev/fd/{reader}"]
    return subprocess.run(command, input=document, pass_fds=[reader], capture_output=True, check=False).returncode == 0


def admit(public_key: str, account: str, prefix: str) -> int:
    """Print the host's identity, name and groups, and return the exit status."""
    os.stat(public_key)  # a missing key is an error of the server
    try:
        proof = json.loads(json.load(sys.stdin)["proof"])
        text = proof["document"].encode()
        if not signed(public_key, text, base64.b64decode(proof["signature"])):
            return 1
        document = json.loads(text)
        if document["accountId"] != account:  # the cloud signs for all of its customers
            return 1
        instance, region = document["instanceId"], document["region"]
        groups = [region.replace("-", "_")]
    except (AttributeError, KeyError, RecursionError, TypeError, ValueError):
        return 1
    # Use only what is signed: the host can claim any name.
    print(json.dumps({"identity": f"{account}/{region}/{instance}", "name": f"{prefix}-{instance}", "groups": groups}))
    return 0


if __name__ == "__main__":
    try:
        sys.exit(admit(*sys.argv[1:]))
    except (OSError, TypeError) as error:
        print(error, file=sys.stderr)
        sys.exit(2)
