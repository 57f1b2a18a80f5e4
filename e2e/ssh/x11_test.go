package ssh

import (
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"volant/e2e/harness"
	"volant/internal/testkit/testneed"
)

// echoingDisplay returns the name of a display that sends each client its own greeting back.
func echoingDisplay(t *testing.T) string {
	t.Helper()
	ln, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = ln.Close() })
	go func() { // ends with the listener
		for {
			c, err := ln.Accept()
			if err != nil {
				return
			}
			_, _ = io.CopyN(c, c, 48) // a greeting with a cookie
			_ = c.Close()
		}
	}()
	return fmt.Sprint("127.0.0.1:", ln.Addr().(*net.TCPAddr).AddrPort().Port()-6000)
}

// xClient greets the display, and prints the cookie that has arrived there.
const xClient = `#!/usr/bin/python3
import os, socket, struct, subprocess
name = os.environ.get("DISPLAY")
if name:
    number = int(name.split(":")[1].split(".")[0])
    cookie = bytes.fromhex(subprocess.check_output(["xauth", "list", "unix:%d" % number], text=True).split()[2])
    s = socket.create_connection(("localhost", 6000 + number))
    s.sendall(struct.pack("<cxHHHHxx20s", b"l", 11, 0, 18, 16, b"MIT-MAGIC-COOKIE-1") + cookie)
    print(s.makefile("rb").read(48)[32:].hex())
`

func TestForwardX11(t *testing.T) {
	l := harness.ParallelHost(t)
	testneed.Programs(t, "xauth")
	l.MustExec("h1", "apt-get update -qq && apt-get install -qq --no-install-recommends xauth")
	const cookie = "00112233445566778899aabbccddeeff"
	display, authority, calls := echoingDisplay(t), filepath.Join(l.Home, "authority"), filepath.Join(l.Home, "calls")
	harness.Must(t, nil, "xauth", "-f", authority, "add", display, ".", cookie)
	xauth := l.File("xauth", fmt.Sprintf("#!/bin/sh\necho \"$*\" >> %s\n[ \"$1\" = list ] && exec xauth -f %s \"$@\"\n", calls, authority))
	if err := os.Chmod(xauth, 0o700); err != nil { //nolint:gosec // it is a program
		t.Fatal(err)
	}
	l.Env = slices.DeleteFunc(l.Env, func(kv string) bool { return strings.HasPrefix(kv, "DISPLAY=") })
	l.File("client.py", xClient)
	const play = `
- hosts: h1
  gather_facts: false
  tasks:
    - {script: client.py, become: false, register: user}
    - {shell: 'echo "${DISPLAY%%:*}"', become: true, register: root}
    - debug: {msg: "[{{ user.stdout | trim }},{{ root.stdout }}]"}
`
	check := func(runner, display, options, want string) {
		t.Helper()
		options = "--ssh-extra-args=-o XAuthLocation=" + xauth + " " + options
		env := []string{noMaster}
		if display != "" {
			env = append(env, "DISPLAY="+display)
		}
		out, code := playBy(l, runner, play, env, options)
		l.Want(out, code, 0, want)
	}
	for _, runner := range []string{byOpenSSH, byNative, byAnsible} { // the first one starts the agent
		check(runner, display, "-Y", "["+cookie+",localhost]")
		before := loginCount(l)
		check(runner, "", "-Y", "[,]")
		check(runner, display, "-Y -x", "[,]")
		if after := loginCount(l); runner != byAnsible && after != before {
			t.Errorf("%s: runs without a forward logged in: the count went from %s to %s", runner, before, after)
		}

		check(runner, "", "-Y -R 8001:"+webServer(t), "[,]")

		l.File("calls", "") // an untrusted forward needs a cookie that this display does not generate
		check(runner, display, "-o ForwardX11=yes -o ForwardX11Trusted=no -o ForwardX11Timeout=100", "[,]")
		if text, err := os.ReadFile(calls); err != nil || !strings.Contains(string(text), "untrusted timeout 160") {
			t.Errorf("%s: expected a request for a cookie that expires, got %q, %v", runner, text, err)
		}
	}
}
