package main

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"strconv"
	"time"

	"volant/controller/lease"
	"volant/controller/record"
	"volant/internal/atomicfile"
	"volant/internal/source"
)

// maxKeyFile bounds a private key.
const maxKeyFile = 1 << 20

// inheritedText is the text of a file that this process was started with, such as
// /dev/fd/3. Programs that are started from here could not open it. It is "" for other
// files, and for one that cannot be read: the login says so then.
func inheritedText(path string) string {
	if path == "" || atomicfile.Descriptor(path) < 0 {
		return ""
	}
	text, err := source.Read(nil, path, maxKeyFile)
	if err != nil || len(text) > maxKeyFile {
		return ""
	}
	return string(text)
}

// lentRecord is the open file of a record that a server has made for this run, and when the
// run began there; nil for none. What is started from here has neither.
func lentRecord() (f *os.File, begun time.Time) {
	fd, err := strconv.ParseUint(os.Getenv(record.FileVariable), 10, 31)
	if err != nil || fd < 3 {
		return nil, begun
	}
	begun, err = time.Parse(time.RFC3339Nano, os.Getenv(record.BegunVariable))
	_ = os.Unsetenv(record.FileVariable) // cannot fail with this name
	_ = os.Unsetenv(record.BegunVariable)
	if err != nil {
		return nil, begun
	}
	return os.NewFile(uintptr(fd), "record"), begun
}

// inheritedLease is the lease that a server has granted this run; nil for none. It calls stop
// when the lease is lost. Programs that the run starts do not inherit it.
func inheritedLease(ctx context.Context, stop func()) (*lease.Lease, error) {
	text := os.Getenv(lease.Variable)
	if text == "" {
		return nil, nil
	}
	_ = os.Unsetenv(lease.Variable) // cannot fail with this name
	var g lease.Grant
	if err := json.Unmarshal([]byte(text), &g); err != nil || g.File < 3 {
		return nil, errors.New(lease.Variable + " holds no lease; only volant serve sets this variable")
	}
	l := lease.New(g.Fence, os.NewFile(uintptr(g.File), "lease"), stop)
	go l.Watch(ctx) // ends with ctx
	return l, nil
}
