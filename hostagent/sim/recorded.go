package sim

import (
	"context"
	"fmt"
	"maps"
	"strings"
	"sync"

	"volant/hostagent/subtask"
	"volant/internal/py/value"
	"volant/wire"
)

// Recording runs each distinct sub-task once on this machine, and answers it for all simulated hosts
// with that result. Sub-tasks that differ only in the host's name count as one. Every host has the
// content that the controller wants to copy to it.
type Recording struct {
	Runner subtask.Runner
	Name   string // of the host that this machine was configured as

	results sync.Map // *recorded, by encoded sub-task
}

type recorded struct {
	mu      sync.Mutex
	outcome *wire.Outcome
}

// Host returns the runner of a simulated host. index varies the values that differ between real hosts.
func (r *Recording) Host(name string, index int) subtask.Runner {
	return &replay{recording: r, name: name, index: index, checksums: map[string]string{}}
}

type replay struct {
	recording *Recording
	name      string
	index     int

	mu        sync.Mutex
	checksums map[string]string // by path
}

// Run implements subtask.Runner.
func (p *replay) Run(ctx context.Context, env *subtask.Env, t *wire.Task) (*wire.Outcome, error) {
	rename := strings.NewReplacer(p.name, p.recording.Name)
	task := *t
	task.ID, task.Undo, task.Ahead, task.Then = wire.TaskID{}, nil, nil, nil
	task.Args.Dict = mapLeaves("", t.Args.Dict, func(_ string, v any) any {
		if text, ok := v.(string); ok && strings.Contains(text, p.name) {
			return rename.Replace(text)
		}
		return v
	}).(*value.Dict)
	key, err := task.AppendBody(nil)
	if err != nil {
		return nil, err
	}
	entry, _ := p.recording.results.LoadOrStore(string(key), new(recorded))
	r := entry.(*recorded)
	r.mu.Lock()
	if r.outcome == nil {
		r.outcome, err = p.recording.Runner.Run(context.WithoutCancel(ctx), env, &task) // all hosts get this outcome
	}
	original := r.outcome
	r.mu.Unlock()
	if original == nil || original.Result.Dict == nil {
		return original, err
	}
	out := *original
	out.Result.Dict = mapLeaves("", original.Result.Dict, p.vary).(*value.Dict)
	if stat, ok := out.Result.Lookup("stat").(*value.Dict); ok && stat.Has("checksum") {
		path, _ := t.Args.Str("path")
		p.mu.Lock()
		defer p.mu.Unlock()
		if t.Then != nil && t.Then.Checksum != "" {
			p.checksums[path] = t.Then.Checksum
		}
		if sum := p.checksums[path]; sum != "" {
			stat.Set("checksum", sum)
		}
	}
	return &out, nil
}

// Close implements subtask.Runner.
func (p *replay) Close() error { return p.recording.Runner.Close() }

// mapLeaves returns a copy of a value in which f has replaced each scalar. f gets the nearest key.
func mapLeaves(key string, v any, f func(key string, v any) any) any {
	switch v := v.(type) {
	case *value.Dict:
		out := value.NewDict(v.Len())
		for k, item := range v.All() {
			name, _ := k.(string)
			out.Set(k, mapLeaves(name, item, f))
		}
		return out
	case *value.List:
		out := &value.List{Items: make([]any, len(v.Items))}
		for i, item := range v.Items {
			out.Items[i] = mapLeaves(key, item, f)
		}
		return out
	}
	return f(key, v)
}

// varying are the keys of facts, of stat and of systemd whose values differ between hosts of one image.
var varying = maps.Collect(func(yield func(string, bool) bool) {
	for key := range strings.FieldsSeq(`inode atime mtime ctime macaddress address ansible_all_ipv4_addresses ansible_all_ipv6_addresses
		ansible_machine_id ansible_product_uuid ansible_product_serial ansible_ssh_host_key_rsa_public ansible_ssh_host_key_ecdsa_public
		ansible_ssh_host_key_ed25519_public ansible_uptime_seconds ansible_memfree_mb free used size_available block_available block_used
		inode_available inode_used uuid 1m 5m 15m epoch epoch_int iso8601_micro iso8601_basic
		MainPID ExecMainPID InvocationID MemoryCurrent CPUUsageNSec ActiveEnterTimestampMonotonic StateChangeTimestampMonotonic`) {
		yield(key, true)
	}
})

// vary returns this host's form of a recorded value.
func (p *replay) vary(key string, v any) any {
	if key == "ansible_hostname" || key == "ansible_nodename" || key == "ansible_fqdn" {
		return p.name
	}
	switch v := v.(type) {
	case string:
		if varying[key] {
			return fmt.Sprintf("%s%05d", v[:max(0, len(v)-5)], p.index)
		}
		if strings.Contains(v, p.recording.Name) {
			return strings.ReplaceAll(v, p.recording.Name, p.name)
		}
	case int64:
		if varying[key] {
			return v + int64(p.index)
		}
	case float64:
		if varying[key] {
			return v + float64(p.index)/7
		}
	}
	return v
}
