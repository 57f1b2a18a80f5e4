package benchcmd

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"volant/controller/cli"
	"volant/controller/project/lock"
	"volant/internal/atomicfile"
	"volant/metrics"
)

// benchOptions are the options of `volant bench`.
type benchOptions struct {
	Playbook    string        `arg:"" help:"Playbook to run. Converge the hosts first, so that every run does the same work."`
	Inventory   []string      `short:"i" sep:"none" required:"" help:"Inventory, as for volant playbook."`
	Runs        int           `default:"3" help:"Number of timed runs per configuration, after one warm-up run."`
	Ansible     string        `help:"Path of the ansible-playbook to compare with. Default: the one on PATH."`
	Mitogen     string        `help:"Path of an ansible-playbook that has Mitogen installed. Default: the value of --ansible."`
	Only        []string      `help:"Configurations to run: volant, pipelining, plain, mitogen."`
	Extra       []string      `name:"arg" sep:"none" help:"Additional argument for every run, such as --arg=--limit=web."`
	JSON        string        `help:"Write all timings and ratios to this file as JSON."`
	MetricsFile string        `help:"Write medians and ratios to this file in Prometheus text format."`
	Timeout     time.Duration `default:"30m" help:"Timeout for each run."`
}

// contender is one way to run the playbook.
type contender struct {
	Name string
	argv []string
	env  []string

	optional bool // that it cannot run the playbook at all is said, and is no error
}

// benchResult is what one contender did.
type benchResult struct {
	Name    string    `json:"name"`
	Version string    `json:"version"`
	Seconds []float64 `json:"seconds"`     // timed runs, in order
	CPU     []float64 `json:"cpu_seconds"` // of the controller's processes in each
	Median  float64   `json:"median_seconds"`
	Ratio   float64   `json:"times_volant"` // its median over volant's
	Exit    int       `json:"exit_code"`
	Recap   []string  `json:"recap"`
	Same    bool      `json:"same_recap_as_volant"` // in every run, including the warm-up

	runs []benchRun // the warm-up, then the timed runs
}

// benchMain runs one playbook on one inventory with Volant and with
// ansible-core, and compares recaps and times, all in this one run.
func benchMain(ctx context.Context, p *cli.Process, args []string) error {
	var opt benchOptions
	if err := cli.Parse(p, &opt, "Run a playbook with volant and with ansible-core (pipelining on and off, Mitogen where it is installed), compare the recaps and print medians and ratios.", args); err != nil {
		return err
	}
	if opt.Runs < 1 {
		return cli.UsageError("--runs must be at least 1")
	}
	if err := cli.CheckOutputFile(opt.JSON, "{", "a JSON report"); err != nil {
		return err
	}
	if path, _ := lock.Find(p.Dir); path != "" { // all contenders use its environment; their runs report an error
		if _, err := cli.Configure(p, 0); err != nil {
			return err
		}
	}
	contenders, skipped, err := findContenders(ctx, &opt)
	if err != nil {
		return err
	}
	for _, s := range skipped {
		fmt.Fprintln(p.Stderr, "volant bench: "+s)
	}
	var results []benchResult
	for _, c := range contenders {
		r, err := benchOne(ctx, p, &opt, c)
		if err != nil && c.optional {
			fmt.Fprintf(p.Stderr, "volant bench: skipping %s: %v\n", c.Name, err)
			continue
		}
		if err != nil {
			return fmt.Errorf("%s: %w", c.Name, err)
		}
		results = append(results, r)
	}
	if len(results) == 0 {
		return errOneEngine
	}
	verdict := compareBench(results)
	if err := printBench(p.Stdout, results); err != nil {
		return err
	}
	if opt.JSON != "" {
		out, err := json.MarshalIndent(map[string]any{
			"playbook": opt.Playbook, "inventory": opt.Inventory, "runs": opt.Runs,
			"when": time.Now().UTC().Format(time.RFC3339), "results": results,
		}, "", "  ")
		if err != nil {
			return err
		}
		if err := p.WriteFile(opt.JSON, append(out, '\n'), atomicfile.Options{Mode: 0o666}); err != nil {
			return err
		}
	}
	if opt.MetricsFile != "" {
		if err := benchMetrics(p, &opt, results); err != nil {
			return err
		}
	}
	return verdict
}

func findContenders(ctx context.Context, opt *benchOptions) (list []contender, skipped []string, err error) {
	self, err := os.Executable()
	if err != nil {
		return nil, nil, fmt.Errorf("locating the executable: %w", err)
	}
	wanted := func(name string) bool { return len(opt.Only) == 0 || slices.Contains(opt.Only, name) }
	common := []string{}
	for _, i := range opt.Inventory {
		common = append(common, "-i", i)
	}
	common = append(append(common, opt.Extra...), opt.Playbook)
	if wanted("volant") {
		list = append(list, contender{Name: volantName, argv: append([]string{self, "playbook"}, common...)})
	}
	if slices.Equal(opt.Only, []string{"volant"}) {
		return list, nil, nil
	}
	ansible, err := exec.LookPath(cmp.Or(opt.Ansible, "ansible-playbook"))
	if err == nil && sameFile(ansible, self) {
		err = errors.New(ansible + " is a link to volant")
	}
	if err != nil {
		return nil, nil, fmt.Errorf("no ansible-playbook to compare with: %w; specify one with --ansible", err)
	}
	argv := append([]string{ansible}, common...)
	if wanted("pipelining") {
		list = append(list, contender{Name: "ansible-core, pipelining", argv: argv, env: []string{"ANSIBLE_PIPELINING=True"}})
	}
	if wanted("plain") {
		list = append(list, contender{Name: "ansible-core", argv: argv, env: []string{"ANSIBLE_PIPELINING=False"}})
	}
	if wanted("mitogen") {
		with := ansible
		if opt.Mitogen != "" {
			with = opt.Mitogen
		}
		dir, err := mitogen(ctx, with)
		if err != nil {
			skipped = append(skipped, "skipping Mitogen: "+err.Error())
		} else {
			list = append(list, contender{
				Name: "ansible-core, Mitogen", argv: append([]string{with}, common...),
				env: []string{"ANSIBLE_STRATEGY_PLUGINS=" + dir, "ANSIBLE_STRATEGY=mitogen_linear"}, optional: true,
			})
		}
	}
	return list, skipped, nil
}

func sameFile(a, b string) bool {
	first, firstErr := os.Stat(a)
	second, secondErr := os.Stat(b)
	return firstErr == nil && secondErr == nil && os.SameFile(first, second)
}

// mitogen finds Mitogen's strategy plugins in the Python that ansible-playbook
// runs with.
func mitogen(ctx context.Context, ansible string) (string, error) {
	python := filepath.Join(filepath.Dir(ansible), "python")
	if _, err := os.Stat(python); err != nil {
		python = "python3"
	}
	out, err := exec.CommandContext(ctx, python, "-c", "import ansible_mitogen, os; print(os.path.dirname(ansible_mitogen.__file__))").Output()
	if err != nil {
		return "", errors.New("it is not installed in the environment of " + ansible)
	}
	return filepath.Join(strings.TrimSpace(string(out)), "plugins", "strategy"), nil
}

func benchOne(ctx context.Context, p *cli.Process, opt *benchOptions, c contender) (benchResult, error) {
	r := benchResult{Name: c.Name, Version: benchVersion(ctx, c)}
	for i := range opt.Runs + 1 {
		step := fmt.Sprintf("run %d of %d", i, opt.Runs)
		if i == 0 {
			step = "warm-up run"
		}
		fmt.Fprintf(p.Stderr, "%s: %s\n", c.Name, step)
		run, cancel := context.WithTimeout(ctx, opt.Timeout)
		cmd := exec.CommandContext(run, c.argv[0], c.argv[1:]...)
		cmd.Env = slices.Concat(os.Environ(), readableOutput, c.env)
		var out bytes.Buffer
		cmd.Stdout, cmd.Stderr = &out, &out
		start := time.Now()
		err := cmd.Run()
		took := time.Since(start)
		cancel()
		var failed *exec.ExitError
		if err != nil && !errors.As(err, &failed) {
			return r, err
		}
		ended := readRun(out.String(), cmd.ProcessState.ExitCode())
		r.Exit, r.Recap, r.runs = ended.exit, ended.recap, append(r.runs, ended)
		if len(r.Recap) == 0 {
			return r, fmt.Errorf("nothing was compared: the run printed no recap with a host; its output ends with:\n%s", tail(out.String(), 20))
		}
		if i > 0 {
			r.Seconds = append(r.Seconds, took.Seconds())
			r.CPU = append(r.CPU, (cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()).Seconds())
		}
	}
	r.Median = median(r.Seconds)
	return r, nil
}

func benchVersion(ctx context.Context, c contender) string {
	args := []string{"--version"}
	out, err := exec.CommandContext(ctx, c.argv[0], args...).Output()
	if err != nil {
		return ""
	}
	first, _, _ := strings.Cut(string(out), "\n")
	return first
}

func tail(s string, n int) string {
	lines := strings.Split(strings.TrimSpace(s), "\n")
	return strings.Join(lines[max(0, len(lines)-n):], "\n")
}

func median(v []float64) float64 {
	if len(v) == 0 {
		return 0
	}
	s := slices.Sorted(slices.Values(v))
	if n := len(s); n%2 == 0 {
		return (s[n/2-1] + s[n/2]) / 2
	}
	return s[len(s)/2]
}

func printBench(w io.Writer, results []benchResult) error {
	t := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	fmt.Fprintln(t, "configuration\tmedian\tfastest\tslowest\tcontroller CPU\tvolant is\trecap")
	for i, r := range results {
		ratio := fmt.Sprintf("%.1f times faster", r.Ratio)
		if i == 0 || results[0].Name != volantName {
			ratio = "-"
		}
		recap := "same"
		if !hasBothEngines(results) || !r.ranTasks() {
			recap = "not compared"
		} else if !r.Same {
			recap = "DIFFERS"
		} else if !slices.ContainsFunc(results[1:], func(other benchResult) bool { return other.Same }) {
			recap = "-" // volant is the same as itself only
		}
		fmt.Fprintf(t, "%s\t%.3f s\t%.3f s\t%.3f s\t%.3f s\t%s\t%s\n", r.Name, r.Median, slices.Min(r.Seconds), slices.Max(r.Seconds), median(r.CPU), ratio, recap)
	}
	if err := t.Flush(); err != nil {
		return err
	}
	for _, r := range results {
		if r.Same && r.Name != results[0].Name {
			continue
		}
		fmt.Fprintf(w, "%s:\n  %s\n", r.Name, strings.Join(r.Recap, "\n  "))
		if i := r.deviation(); i >= 0 {
			fmt.Fprintf(w, "%s, %s:\n  %s\n", r.Name, runName(i), strings.Join(r.runs[i].recap, "\n  "))
		}
	}
	return nil
}

func benchMetrics(p *cli.Process, opt *benchOptions, results []benchResult) error {
	reg := prometheus.NewRegistry()
	seconds := prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: "volant_bench_median_seconds", Help: "Median wall time of a contender of volant bench."}, []string{"contender"})
	ratio := prometheus.NewGaugeVec(prometheus.GaugeOpts{Name: "volant_bench_ratio", Help: "Median of a contender over volant's."}, []string{"contender"})
	reg.MustRegister(seconds, ratio)
	for _, r := range results {
		seconds.WithLabelValues(r.Name).Set(r.Median)
		ratio.WithLabelValues(r.Name).Set(r.Ratio)
	}
	run := metrics.Run{Playbook: opt.Playbook, Inventory: strings.Join(opt.Inventory, ",")}
	if w := p.Standard(opt.MetricsFile); w != nil {
		return metrics.Write(reg, w, run)
	}
	return metrics.WriteFile(reg, opt.MetricsFile, run)
}
