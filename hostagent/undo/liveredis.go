package undo

import (
	"cmp"
	"context"
	"io"
	"net"
	"net/netip"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"volant/hostagent/undo/decide"
	"volant/hostagent/undo/system"
	"volant/hostagent/undo/usage"
	"volant/wire"
)

// Bounds of one question to Redis.
const (
	redisTimeout  = 2 * time.Second
	maxRedisReply = 128 << 10
)

// askRedis sends a command that only reads to a socket that a Redis of this host holds. It returns
// "" if there is no reply.
func askRedis(ctx context.Context, service, command string) string {
	for _, l := range system.ListenersOf(service) {
		address, err := netip.ParseAddr(l.Address)
		if err != nil || l.Port.UDP {
			continue
		}
		if !address.IsLoopback() && !address.IsUnspecified() { // which is this host too
			continue
		}
		return exchange(ctx, l.String(), command+"\r\nQUIT\r\n")
	}
	return ""
}

// ask is askRedis with the password of the settings.
func (c *redisSettings) ask(ctx context.Context, service, command string) string {
	if c.password != "" {
		command = "AUTH " + c.password + "\r\n" + command
	}
	return askRedis(ctx, service, command)
}

// exchange sends a request, and returns what arrives until the server closes the connection.
func exchange(ctx context.Context, address, request string) string {
	conn, err := (&net.Dialer{Timeout: redisTimeout}).DialContext(ctx, "tcp", address)
	if err != nil {
		return ""
	}
	defer conn.Close() //nolint:errcheck // the reply is complete

	if conn.SetDeadline(time.Now().Add(redisTimeout)) != nil {
		return ""
	}
	if _, err := io.WriteString(conn, request); err != nil {
		return ""
	}
	reply, _ := io.ReadAll(io.LimitReader(conn, maxRedisReply)) // a part is enough
	return string(reply)
}

// hasNoKeys reports whether a reply to INFO keyspace is complete and lists no database.
func hasNoKeys(reply string) bool {
	return strings.Contains(reply, "# Keyspace") && strings.HasSuffix(reply, "+OK\r\n") && !strings.Contains(reply, "keys=")
}

// isPendingSnapshot reports whether a running Redis may write its data to a path when it stops,
// although that file need not exist yet.
func (p dataSurvey) isPendingSnapshot(path string) bool {
	savesThere := func(process usage.Process) bool { return isRedis(process.Program) && process.Dir == filepath.Dir(path) }
	return filepath.Ext(path) == ".rdb" && slices.ContainsFunc(p.processes(), savesThere)
}

// isEmptySnapshot reports whether a path is the snapshot of a running Redis that has no keys.
func (p dataSurvey) isEmptySnapshot(ctx context.Context, path string) bool {
	empty := false
	for _, process := range p.processes() {
		if filepath.Ext(path) != ".rdb" || !isRedis(process.Program) || process.Dir != filepath.Dir(path) {
			continue
		}
		if process.Unit == "" || !hasNoKeys(askRedis(ctx, strings.TrimSuffix(process.Unit, ".service"), "INFO keyspace")) {
			return false
		}
		empty = true
	}
	return empty
}

// configuresLogin reports whether settings of Redis may make it ask for a password.
func configuresLogin(content []byte) bool {
	return slices.ContainsFunc(decide.Words(content), func(word string) bool {
		return slices.Contains([]string{"aclfile", "requirepass", "user"}, strings.ToLower(word))
	})
}

// keepLivePasswords keeps the files of a Redis that asks for a password which is in none of them.
// After a restart it would admit everybody.
func (s *services) keepLivePasswords(ctx context.Context) {
	p := s.plan
	for at := range s.list {
		v := &s.list[at]
		now := redisSettingsOf(v, readStart)
		if p.host.Lockout || len(now.files) == 0 || configuresLogin([]byte(v.Unit.Settings)) {
			continue
		}

		saved := slices.ContainsFunc(now.files, func(file string) bool {
			return !decide.IsServiceFile(file) && (configuresLogin(readStart(file)) || configuresLogin(s.contentAfterUndo(file)))
		})
		if saved {
			continue
		}
		actions, _ := s.actions(ctx)
		if hasAction(actions, v.Name, verbRestart) && strings.HasPrefix(askRedis(ctx, v.Name, "PING"), "-NOAUTH") {
			s.keepInputs(ctx, v, "its service asks for a password that is in none of its files, so a restart would admit everybody")
		}
	}
}

// contentAfterUndo returns the beginning of a file as the plan leaves it.
func (s *services) contentAfterUndo(file string) []byte {
	p := s.plan
	chain := p.sim.chains[subject{wire.ChangeFile, file}]
	if i, ok := p.index[subject{wire.ChangeFile, file}]; !ok || p.decided.Items[i].Verb != decide.Restore || !rewrites(chain) {
		return readStart(file)
	}
	old, _ := p.oldContent(chain)
	return old
}

// becameReplica reports whether the files that the plan restores made a Redis of its own a replica.
func (s *services) becameReplica(v *system.ServiceStatus) bool {
	return redisSettingsOf(v, readStart).primary != "" && redisSettingsOf(v, s.contentAfterUndo).primary == ""
}

// hasRuntimeSettings reports whether a service is a Redis that may have settings from CONFIG SET.
func hasRuntimeSettings(ctx context.Context, v *system.ServiceStatus) bool {
	now := redisSettingsOf(v, readStart)
	return len(now.files) > 0 && now.changedAtRuntime(now.ask(ctx, v.Name, "INFO all"))
}

// changedAtRuntime reports whether a reply to INFO all shows a use of CONFIG SET. Before version 7,
// Redis counts that together with CONFIG GET, so the settings that decide about data are compared.
func (c *redisSettings) changedAtRuntime(reply string) bool {
	info := map[string]string{}
	for line := range strings.Lines(reply) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), ":")
		info[name] = value
	}
	if info["cmdstat_config"] == "" {
		uses := info["cmdstat_config|set"]
		return uses != "" && !strings.HasPrefix(uses, "calls=0,")
	}

	sameLimit := info["maxmemory"] == strconv.FormatUint(c.maxMemory, 10)
	samePolicy := info["maxmemory_policy"] == cmp.Or(c.eviction, "noeviction")
	sameLog := (info["aof_enabled"] == "1") == c.appendOnly
	return !sameLimit || !samePolicy || !sameLog
}
