package history

import (
	"cmp"
	"context"
	"database/sql"
	"slices"
	"strings"
	"time"

	"volant/controller/record"
)

// Found is what a search found.
type Found struct {
	Hosts    []string        `json:"hosts"`
	Runs     []*Run          `json:"runs"` // by name, commit or what they run
	Findings []*FoundFinding `json:"findings"`
	Tasks    []*FoundTask    `json:"tasks"`
	Packages []*FoundPackage `json:"packages"`
}

// FoundFinding is something that happened, by the name of its task or its message.
type FoundFinding struct {
	State   record.State `json:"state"`
	Task    string       `json:"task"`
	Message string       `json:"message,omitempty"`
	Run     string       `json:"run"`
	Number  int          `json:"task_number"`
	At      time.Time    `json:"at"`
	Hosts   int          `json:"hosts"`
}

// FoundTask is a task with the jobs that have it.
type FoundTask struct {
	Task string `json:"task"`
	Job  string `json:"job"`
	Run  string `json:"run"` // the latest of the job
}

// FoundPackage is a version of a package with the hosts that have it.
type FoundPackage struct {
	Package
	Hosts []string `json:"hosts"`
}

// Bounds of a search.
const (
	mostFound = 30
	mostTexts = 500 // that a search looks behind
	minSearch = 3   // characters that the index of texts needs
)

// Search finds a text anywhere: in names of hosts, tasks, runs and packages, in messages
// and commits.
func (h *History) Search(ctx context.Context, text string) (*Found, error) {
	text = strings.TrimSpace(record.Cell(text))
	f := &Found{Hosts: []string{}, Runs: []*Run{}, Findings: []*FoundFinding{}, Tasks: []*FoundTask{}, Packages: []*FoundPackage{}}
	if text == "" {
		return f, nil
	}
	names, err := h.names(ctx, `SELECT name FROM hosts WHERE name `+h.db.Like()+` $1 ESCAPE '\' LIMIT 1000`, like(text))
	if err != nil {
		return nil, err
	}
	slices.SortFunc(names, func(a, b string) int { // what begins so comes first
		return cmp.Or(strings.Index(a, text)-strings.Index(b, text), compareNames(a, b))
	})
	f.Hosts = append(f.Hosts, names[:min(len(names), mostFound)]...)
	if err := h.findRuns(ctx, f, text); err != nil {
		return nil, err
	}
	if len([]rune(text)) < minSearch {
		return f, nil
	}
	if err := h.findTexts(ctx, f, text); err != nil {
		return nil, err
	}
	return f, h.findPackages(ctx, f, text)
}

func (h *History) findRuns(ctx context.Context, f *Found, text string) error {
	seen := map[string]bool{}
	take := func(r *sql.Rows) error {
		run, _, err := scanRun(r)
		if !seen[run.ID] && len(f.Runs) < mostFound {
			f.Runs = append(f.Runs, run)
		}
		seen[run.ID] = true
		return err
	}
	from := "SELECT " + runColumns + " FROM runs r LEFT JOIN jobs j ON j.id = r.job WHERE "
	if err := rows(ctx, h.db.Read(), take, from+"r.id >= $1 AND r.id < $2 ORDER BY r.id DESC LIMIT 30", text, text+"~"); err != nil {
		return err
	}
	if len(text) >= 4 && strings.Trim(strings.ToLower(text), "0123456789abcdef") == "" {
		commit := strings.ToLower(text)
		if err := rows(ctx, h.db.Read(), take, from+"r.commit_id >= $1 AND r.commit_id < $2 ORDER BY r.id DESC LIMIT 30", commit, commit+"g"); err != nil {
			return err
		}
	}
	return rows(ctx, h.db.Read(), take, from+`r.job IN (SELECT id FROM jobs WHERE name `+h.db.Like()+` $1 ESCAPE '\') ORDER BY r.id DESC LIMIT 5`, like(text))
}

func (h *History) findTexts(ctx context.Context, f *Found, text string) error {
	phrase := `"` + strings.ReplaceAll(text, `"`, `""`) + `"`
	matching := "SELECT rowid FROM texts_index WHERE texts_index MATCH $1 ORDER BY rowid DESC LIMIT 500"
	if h.db.Shared() {
		phrase, matching = like(text), `SELECT id FROM texts WHERE body COLLATE "default" ILIKE $1 ORDER BY id DESC LIMIT 500`
	}
	// Each of the two indexes gives its latest, so that a common task does not make
	// the search long.
	err := rows(ctx, h.db.Read(), func(r *sql.Rows) error {
		var it FoundFinding
		var at int64
		err := r.Scan(&it.State, &it.Task, &it.Message, &it.Run, &it.Number, &at, &it.Hosts)
		it.At = time.UnixMilli(at)
		f.Findings = append(f.Findings, &it)
		return err
	}, `SELECT f.state, t.body, m.body, f.run, f.number, f.at, f.hosts FROM findings f JOIN texts t ON t.id = f.task JOIN texts m ON m.id = f.message
		WHERE f.id IN (SELECT max(id) FROM findings WHERE message IN (`+matching+`) GROUP BY message, task
		UNION SELECT max(id) FROM findings WHERE task IN (`+matching+`) GROUP BY task, message)
		ORDER BY f.id DESC LIMIT 30`, phrase)
	if err != nil {
		return err
	}
	return rows(ctx, h.db.Read(), func(r *sql.Rows) error {
		var it FoundTask
		err := r.Scan(&it.Task, &it.Job, &it.Run)
		f.Tasks = append(f.Tasks, &it)
		return err
	}, `SELECT t.body, j.name, j.run FROM job_tasks k JOIN texts t ON t.id = k.task JOIN jobs j ON j.id = k.job
		WHERE k.task IN (`+matching+`) ORDER BY j.at DESC LIMIT 30`, phrase)
}

func (h *History) findPackages(ctx context.Context, f *Found, text string) error {
	byID := map[int]*FoundPackage{}
	err := rows(ctx, h.db.Read(), func(r *sql.Rows) error {
		var id int
		var p FoundPackage
		err := r.Scan(&id, &p.Name, &p.Version)
		byID[id] = &p
		f.Packages = append(f.Packages, &p)
		return err
	}, `SELECT id, name, version FROM packages WHERE name `+h.db.Like()+` $1 ESCAPE '\' ORDER BY length(name), name, version LIMIT 30`, like(text))
	if err != nil || len(byID) == 0 {
		return err
	}
	return rows(ctx, h.db.Read(), func(r *sql.Rows) error {
		var members, hosts string
		err := r.Scan(&members, &hosts)
		for _, id := range record.Numbers(members, 1<<40) {
			if p := byID[id]; p != nil {
				p.Hosts = append(p.Hosts, strings.Split(hosts, "\n")...)
			}
		}
		return err
	}, "SELECT s.members, string_agg(h.name, '\n') FROM package_sets s JOIN hosts h ON h.packages = s.digest GROUP BY s.digest")
}
