package bootstrap

import (
	"bytes"
	"context"
	"io"
	"log/slog"
	"slices"
	"sync"

	"volant/bootstrap/sshconfig"
)

// portKeywords ask for something that lasts as long as the connection.
var portKeywords = []string{"localforward", "remoteforward", "dynamicforward", "tunnel"}

// portsOf returns Extras.Ports.
func portsOf(a *sshconfig.Answer) (ports []string) {
	if yes(a.First("clearallforwardings")) {
		return nil
	}
	for _, keyword := range portKeywords {
		for _, v := range a.Values[keyword] {
			if !no(v) {
				ports = append(ports, keyword+" "+v)
			}
		}
	}
	slices.Sort(ports)
	return ports
}

// portsMark is printed by the session that holds the forwards. ssh starts it after it has set
// them up. The session's DISPLAY follows on the same line.
const portsMark = "VOLANT-PORTS"

// maxDisplay bounds the length of a DISPLAY.
const maxDisplay = 300

// Ports is an ssh process that holds port forwards and the X11 forward.
type Ports struct {
	// Display is the value of DISPLAY on the host, or "" if the host has set none.
	Display string

	client *Client
	input  io.Closer
	gone   chan struct{}
}

// HoldPorts logs in with the ssh program, whatever Options.SSH says, and keeps the forwards of
// Extras.Ports and Extras.X11 until Close. They also end with this process, which is the session's
// input. If the user shares a connection to the host, ssh adds them to that.
// Errors are *Error.
func HoldPorts(ctx context.Context, o Options) (*Ports, error) {
	if o.Executable == "" && !sshInstalled() {
		o.Executable = "ssh" // for the same error as with that name
	}
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	if o.Shared == nil {
		o.Shared = new(Shared)
	}
	r, err := findRoute(ctx, o, 0)
	if err != nil {
		return nil, err
	}
	r.s.holdsPorts = true
	c, err := dialOpen(ctx, r)
	if err != nil {
		return nil, err
	}

	stdin, input := io.Pipe()
	p := &Ports{client: c, input: input, gone: make(chan struct{})}
	ready, command := make(chan string, 1), "echo "+portsMark+"; exec cat"
	if r.s.forwardsX11 { // csh fails on a variable that is not set
		command = "sh -c 'echo " + portsMark + `"$DISPLAY"'; exec cat`
	}
	var out Output
	var ended error
	go func() { // ends with the ssh process
		defer close(p.gone)
		out, ended = c.run(context.WithoutCancel(ctx), command, stdin, maxOutput, whenPrinted(portsMark, ready))
	}()

	ctx, cancel := context.WithTimeout(ctx, r.loginWithin()+bridgeWithin)
	defer cancel()
	select {
	case p.Display = <-ready:
		return p, nil
	case <-p.gone:
		if err = ended; err == nil {
			err = hostError(KindStart, nil, "The session for the port forwards has ended: %s", printed(out))
		}
	case <-ctx.Done():
		err = endedByContext(ctx, "")
	}
	_ = p.Close()
	return nil, err
}

// whenPrinted returns a function for the pieces of an output. Once they contain mark, it sends the
// rest of that line to found, which must have room for it.
func whenPrinted(mark string, found chan<- string) func([]byte) {
	var tail []byte
	var once sync.Once
	return func(piece []byte) {
		tail = append(tail, piece...)
		_, rest, _ := bytes.Cut(tail, []byte(mark))
		if line, _, complete := bytes.Cut(rest, []byte("\n")); complete && len(line) <= maxDisplay {
			once.Do(func() { found <- string(bytes.TrimSpace(line)) })
		}
		tail = tail[max(0, len(tail)-len(mark)-maxDisplay):]
	}
}

// Gone is closed when the forwards have ended.
func (p *Ports) Gone() <-chan struct{} { return p.gone }

// Close ends the forwards, and waits until their local ports are free.
func (p *Ports) Close() error {
	err := p.client.Close()
	_ = p.input.Close() // it cannot fail
	<-p.gone
	return err
}

// holding completes the options of the ssh that holds the forwards.
func (s *settings) holding(options []string, shared bool) []string {
	if !shared { // a master in the background would keep listening after this process was killed
		options = append(options, "-S", "none")
	}
	if s.aliveEvery == 0 { // an idle connection is dropped by NAT, and a dead one is not noticed
		options = append(options, "-o", "ServerAliveInterval=15")
	}
	if s.closesIdle { // the session prints nothing, and its end would be that of the forwards
		options = append([]string{"-o", "ChannelTimeout=none"}, options...)
	}
	return options
}
