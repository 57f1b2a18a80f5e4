package idle

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"volant/hostagent/proc"
)

// kind is the kind of one of our processes.
type kind int

const (
	worker kind = iota + 1 // of an agent, as another user; Signal ends it
	server                 // warm Python, which ends with the worker or agent that started it
	agent                  // a user's resident agent
)

// process is one of our processes.
type process struct {
	pid, parent int
	kind        kind
	uid, gid    int
	groups      []int
	argv        []string
}

// processes lists our processes, except those that started the caller. dir is /proc.
//
// They are recognized by their command lines. Any user can imitate one and gains nothing:
// the process only gets a signal or a request to uninstall, as its own user.
func processes(dir string) (list []process) {
	for pid, argv := range proc.Commands(dir) {
		p := process{pid: pid, argv: argv}
		if p.kind = kindOf(p.argv); p.kind == 0 || !proc.Shares(pid, "/etc") { // a container has its own users and mounts
			continue
		}
		status, err := os.ReadFile(filepath.Join(dir, strconv.Itoa(pid), "status"))
		if err != nil {
			continue
		}
		for l := range strings.Lines(string(status)) {
			name, rest, _ := strings.Cut(l, ":")
			var numbers []int
			for f := range strings.FieldsSeq(rest) {
				if n, err := strconv.ParseUint(f, 10, 32); err == nil {
					numbers = append(numbers, int(n))
				}
			}
			switch {
			case name == "Groups":
				p.groups = numbers
			case len(numbers) == 0:
			case name == "PPid":
				p.parent = numbers[0]
			case name == "Uid":
				p.uid = numbers[0]
			case name == "Gid":
				p.gid = numbers[0]
			}
		}
		list = append(list, p)
	}
	above := ancestors(dir)
	return slices.DeleteFunc(list, func(p process) bool { return above[p.pid] })
}

// ancestors are this process, its parent and so on.
func ancestors(dir string) map[int]bool {
	above := map[int]bool{}
	for pid := os.Getpid(); pid > 1 && !above[pid]; {
		above[pid] = true
		status, err := os.ReadFile(filepath.Join(dir, strconv.Itoa(pid), "status"))
		if err != nil {
			break
		}
		_, rest, _ := strings.Cut(string(status), "\nPPid:")
		line, _, _ := strings.Cut(rest, "\n")
		pid, _ = strconv.Atoi(strings.TrimSpace(line))
	}
	return above
}

func kindOf(argv []string) kind {
	name := filepath.Base(argv[0])
	isOurs := strings.HasPrefix(name, "volant") || strings.HasPrefix(name, "worker-") // a user's own copy
	switch {
	case strings.HasPrefix(name, "volant-agent") && len(argv) > 1 && argv[1] == "serve": // `volant serve` is the server
		return agent
	case isOurs && len(argv) > 2 && argv[1] == "worker" && argv[2] == WorkerFlag:
		return worker
	case len(argv) > 3 && slices.ContainsFunc(argv[1:], func(a string) bool { return strings.HasSuffix(a, "/python/server.py") }):
		return server
	}
	return 0
}

// end asks the idle workers among the processes to end. It returns the processes that will
// exit.
func end(list []process) (ending []process) {
	for _, p := range list {
		if p.kind == worker && unix.Kill(p.pid, Signal) == nil {
			ending = append(ending, p)
		}
	}
	for _, p := range list { // a server's children have its command line
		if p.kind == server && slices.ContainsFunc(ending, func(e process) bool { return e.pid == p.parent }) {
			ending = append(ending, p)
		}
	}
	return ending
}

// wait returns when the processes have ended, or after a timeout. A busy process stays, as the process of a
// module would.
func wait(ctx context.Context, list []process) {
	ctx, cancel := context.WithTimeout(ctx, workersEnd)
	defer cancel()
	for slices.ContainsFunc(list, func(p process) bool { return unix.Kill(p.pid, 0) == nil }) {
		select {
		case <-ctx.Done():
			return
		case <-time.After(5 * time.Millisecond):
		}
	}
}
