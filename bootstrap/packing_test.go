package bootstrap

import (
	"bytes"
	"os"
	"os/exec"
	"strings"
	"testing"
)

// TestZstdUploadIsVerified: the agent arrives whole, and one that is damaged in any way is not installed.
func TestZstdUploadIsVerified(t *testing.T) {
	if _, err := exec.LookPath("zstd"); err != nil {
		t.Skip("needs the zstd program")
	}
	l := newLab(t, "process", 1)
	c := dial(t, l.options("h1"))
	program := []byte("#!/bin/sh\nexit 0\n" + strings.Repeat("# an agent\n", 1000))
	z, d, err := Pack(program, "1", 1)
	if err != nil {
		t.Fatal(err)
	}
	for name, damage := range map[string]func([]byte) []byte{
		"whole":   func(b []byte) []byte { return b },
		"empty":   func(b []byte) []byte { return b[:0] },
		"cut":     func(b []byte) []byte { return b[:len(b)-4] },
		"changed": func(b []byte) []byte { return bytes.Replace(b, []byte("exit"), []byte("exil"), 1) },
	} {
		b := Binary{Gzip: z, Size: d.Size, SHA256: d.SHA256, repacked: new(repacked)}
		p := &probed{gzip: true, zstd: true, home: l.path("hosts/h1/home/" + name)}
		for _, want := range []string{"gzip\n", "gzip\n", "zstd\n"} {
			if got, _ := b.packedFor(p); got != want {
				t.Fatalf("packed by %q, want %q", got, want)
			}
		}
		b.repacked.data = damage(b.repacked.data)
		_, err := c.upload(t.Context(), b, p, []byte("{}"), uploadOnly)
		got, _ := os.ReadFile(p.home + "/bin/volant-agent")
		_, left := os.Stat(p.home)
		if whole := name == "whole"; (err == nil) != whole || bytes.Equal(got, program) != whole || (left == nil) != whole {
			t.Errorf("%s: %v, %d bytes installed, home: %v", name, err, len(got), left)
		}
	}
	if (Binary{Gzip: z, Size: d.Size, SHA256: strings.Repeat("0", 64)}).repack() != nil {
		t.Error("an agent with a wrong digest is repacked")
	}
}
