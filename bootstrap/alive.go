package bootstrap

import (
	"strconv"
	"time"

	"volant/bootstrap/sshconfig"
)

// aliveInterval returns ServerAliveInterval. "ssh -G" prints seconds, and a file may have units.
func aliveInterval(a *sshconfig.Answer) time.Duration {
	value := a.First("serveraliveinterval")
	if seconds, err := strconv.ParseUint(value, 10, 31); err == nil {
		return time.Duration(seconds) * time.Second
	}
	interval, _ := time.ParseDuration(value) // 0 for "none"
	return max(interval.Truncate(time.Second), 0)
}

// keepAlive starts the requests of ServerAliveInterval on the connection and on those to its jump
// hosts. Without them, a proxy that drops idle connections would take the forwarded ssh-agent from
// a long task. The ssh program sends its own.
func (c *Client) keepAlive() {
	for hop := c; hop != nil; hop = hop.via {
		if n, ok := hop.ssh.(native); ok && hop.s.aliveEvery > 0 {
			hop.alive.Do(func() { go n.sendAlive(hop.s.aliveEvery) }) // ends with the connection
		}
	}
}

func (n native) sendAlive(interval time.Duration) {
	closed := make(chan struct{})
	go func() { // ends with the connection
		_ = n.c.Wait()
		close(closed)
	}()
	for {
		select {
		case <-closed:
			return
		case <-time.After(interval):
			_, _, _ = n.c.SendRequest("keepalive@openssh.com", true, nil) // the streams report a failure
		}
	}
}
