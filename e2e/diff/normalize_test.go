package diff

import (
	"encoding/json"
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// volatileKeys are result keys whose value is a time, a number the kernel
// chose or the like: only their type is compared.
var volatileKeys = map[string]bool{
	"start": true, "end": true, "stop": true, "delta": true, "atime": true, "ctime": true, "birthtime": true, "inode": true, "dev": true,
	"elapsed": true, "cache_update_time": true, "results_file": true, "ansible_job_id": true,
	"last_modified": true, "date": true, "child_pid": true,
	// facts
	"ansible_date_time": true, "ansible_loadavg": true, "ansible_machine_id": true, "ansible_memfree_mb": true, "ansible_swapfree_mb": true,
	"ansible_memory_mb": true, "ansible_uptime_seconds": true, "ansible_ssh_host_key_ed25519_public": true, "ansible_ssh_host_key_rsa_public": true,
	"ansible_ssh_host_key_ecdsa_public": true, "macaddress": true, "block_available": true, "block_used": true, "inode_available": true,
	"inode_used": true, "size_available": true, "SSH_CLIENT": true, "SSH_CONNECTION": true,
	"XDG_SESSION_ID": true, // counts the logins to the host
}

// unitVolatile are properties of a unit that are new whenever it runs, or come
// from the process that started the lab.
var unitVolatile = regexp.MustCompile(`Timestamp|PID$|^(ControlGroupId|InvocationID|CPUUsageNSec|ControlGroup|IO\w+(Bytes|Operations)|IP\w+(Bytes|Packets)|EffectiveMemory\w+|Memory(Current|Peak|Available|Swap\w+|ZSwap\w*)|TasksCurrent|StateChange\w*|NextElapse\w*|CPUScheduling\w+|Nice|TimerSlackNSec)$`)

// agentUnits are services that are there because an agent is.
const agentUnits = `(?:volant-agent|user@\d+|user-runtime-dir@\d+|systemd-pcrlogin@\d+)\.service`

var agentUnit = regexp.MustCompile(`^` + agentUnits + `$`)

// unordered are lists that the reference makes of a set.
var unordered = map[string]bool{
	"ansible_interfaces": true, "ansible_mounts": true, "ansible_virtualization_tech_guest": true, "ansible_virtualization_tech_host": true,
}

// normal returns a decoded JSON value without what is volatile.
func normal(v any) any {
	switch v := v.(type) {
	case map[string]any:
		withoutTerminal(v)
		out := map[string]any{}
		unit := v["ActiveState"] != nil && v["LoadState"] != nil // of systemctl show
		for k, e := range v {
			if unit && unitVolatile.MatchString(k) {
				continue
			}
			if text, ok := e.(string); ok && unit {
				words := slices.DeleteFunc(strings.Fields(normalText(text)), agentUnit.MatchString)
				slices.Sort(words)
				out[k] = strings.Join(words, " ")
				continue
			}
			mtime, _ := e.(float64)
			if volatileKeys[k] || k == "mtime" && mtime >= firstRunTime || k == "version" && v["attr_flags"] != nil { // of an inode
				out[k] = fmt.Sprintf("<%T>", e)
				continue
			}
			if agentUnit.MatchString(k) { // the agent is a service too
				continue
			}
			if out[k] = normal(e); unordered[k] {
				if list, ok := out[k].([]any); ok {
					slices.SortFunc(list, func(a, b any) int { return strings.Compare(fmt.Sprint(a), fmt.Sprint(b)) })
				}
			}
		}
		if list, ok := out["warnings"].([]any); ok && len(list) == 0 {
			delete(out, "warnings")
		}
		// A login shell sets these when it starts another program.
		delete(out, "SHLVL")
		delete(out, "_")
		return out
	case []any:
		out := []any{}
		for _, e := range v {
			text, isText := e.(string)
			if e = normal(e); !isText || text == "" || e != "" {
				out = append(out, e)
			}
		}
		return out
	case string:
		return normalText(v)
	}
	return v
}

func show(v any) string {
	b, err := json.Marshal(v)
	if err != nil {
		return fmt.Sprint(v)
	}
	if len(b) > 700 {
		return string(b[:700]) + "..."
	}
	return string(b)
}

// diffValues adds a line for every place where a and b differ.
func diffValues(lines *[]string, at string, a, b any) {
	switch x := a.(type) {
	case map[string]any:
		y, ok := b.(map[string]any)
		if !ok {
			break
		}
		var keys []string
		for k := range x {
			keys = append(keys, k)
		}
		for k := range y {
			if _, both := x[k]; !both {
				keys = append(keys, k)
			}
		}
		slices.Sort(keys)
		for _, k := range keys {
			p, inA := x[k]
			q, inB := y[k]
			switch {
			case !inA:
				*lines = append(*lines, at+"/"+k+": only volant: "+show(q))
			case !inB:
				*lines = append(*lines, at+"/"+k+": only reference: "+show(p))
			default:
				diffValues(lines, at+"/"+k, p, q)
			}
		}
		return
	case []any:
		y, ok := b.([]any)
		if !ok || len(x) != len(y) {
			break
		}
		for i := range x {
			diffValues(lines, fmt.Sprintf("%s/%d", at, i), x[i], y[i])
		}
		return
	}
	if !reflect.DeepEqual(a, b) {
		if x, ok := a.(string); ok {
			if y, ok := b.(string); ok && strings.Contains(x, "\n") {
				*lines = append(*lines, at+": lines:\n"+diffText(x, y))
				return
			}
		}
		*lines = append(*lines, at+": reference "+show(a)+" volant "+show(b))
	}
}

// diffText returns the lines that differ, the reference's with "-"; empty when equal.
func diffText(a, b string) string {
	if a == b {
		return ""
	}
	x, y := strings.Split(a, "\n"), strings.Split(b, "\n")
	// longest common subsequence, small texts
	common := make([][]int, len(x)+1)
	for i := range common {
		common[i] = make([]int, len(y)+1)
	}
	for i := len(x) - 1; i >= 0; i-- {
		for j := len(y) - 1; j >= 0; j-- {
			if x[i] == y[j] {
				common[i][j] = common[i+1][j+1] + 1
			} else {
				common[i][j] = max(common[i+1][j], common[i][j+1])
			}
		}
	}
	var out strings.Builder
	quiet := true
	context := func(i int) { // two lines in front of a place that differs
		for k := max(0, i-2); quiet && k < i; k++ {
			fmt.Fprintf(&out, "      %s\n", x[k])
		}
		quiet = false
	}
	for i, j := 0, 0; i < len(x) || j < len(y); {
		switch {
		case i < len(x) && j < len(y) && x[i] == y[j]:
			i, j, quiet = i+1, j+1, true
		case j >= len(y) || i < len(x) && common[i+1][j] >= common[i][j+1]:
			context(i)
			fmt.Fprintf(&out, "    - %s\n", x[i])
			i++
		default:
			context(i)
			fmt.Fprintf(&out, "    + %s\n", y[j])
			j++
		}
	}
	return out.String()
}

func TestResultsDifferAfterNormalization(t *testing.T) {
	long := strings.Repeat("x", 1000)
	for name, pair := range map[string][2]string{
		"the end of a long text":       {`{"msg": "` + long + `a"}`, `{"msg": "` + long + `b"}`},
		"line ends without a terminal": {`{"stdout": "a\r\n", "stderr": ""}`, `{"stdout": "a\n", "stderr": ""}`},
		"a leading empty line":         {`{"stdout": "\na", "stderr": ""}`, `{"stdout": "a", "stderr": ""}`},
		"an escaped newline":           {`{"msg": "a\\nb"}`, `{"msg": "a\nb"}`},
		"a time that a snippet set":    {`{"mtime": 1704153600}`, `{"mtime": 1798232618}`},
	} {
		var values [2]any
		for i, text := range pair {
			if err := json.Unmarshal([]byte(text), &values[i]); err != nil {
				t.Fatal(err)
			}
		}
		var lines []string
		if diffValues(&lines, "", normal(values[0]), normal(values[1])); len(lines) == 0 {
			t.Errorf("%s: got no difference, want one", name)
		}
	}
}
