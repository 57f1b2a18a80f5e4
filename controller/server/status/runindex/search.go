package runindex

import (
	"context"
	"errors"
	"slices"
	"strings"
	"unicode/utf8"

	"volant/controller/report/record"
	"volant/controller/server/model"
)

// Found is the result of a search.
type Found struct {
	Hosts    []string
	Runs     []*model.Run // by id, commit or job
	Findings []model.FoundFinding
	Tasks    []model.FoundTask
	Packages []model.FoundPackage
	// Truncated has the keys of the lists that have further matches.
	Truncated map[string]bool
}

const (
	maxFound   = 30
	maxJobRuns = 5
	minSearch  = 3 // characters that the index of texts needs
)

// Search finds a text in the names of hosts, tasks, runs and packages, in messages and in commits.
func (h *History) Search(ctx context.Context, text string) (*Found, error) {
	return h.search(ctx, text, maxFound, maxJobRuns)
}

// SearchUpTo is Search with up to limit matches of each kind.
func (h *History) SearchUpTo(ctx context.Context, text string, limit int) (*Found, error) {
	return h.search(ctx, text, limit, limit)
}

func (h *History) search(ctx context.Context, text string, limit, jobRuns int) (*Found, error) {
	text = strings.TrimSpace(record.Cell(text))
	f := &Found{Truncated: map[string]bool{}}
	var errs [5]error
	if text != "" {
		f.Hosts, errs[0] = h.db.SearchHosts(ctx, text, limit+1)
		f.Runs, errs[1] = h.searchRuns(ctx, f, text, limit, jobRuns)
	}
	if utf8.RuneCountInString(text) >= minSearch {
		f.Findings, errs[2] = h.db.SearchFindings(ctx, text, limit+1)
		f.Tasks, errs[3] = h.db.SearchTasks(ctx, text, limit+1)
		f.Packages, errs[4] = h.db.SearchPackages(ctx, text, limit+1)
	}
	f.Hosts, f.Runs = truncate(f, "hosts", f.Hosts, limit), truncate(f, "runs", f.Runs, limit)
	f.Findings, f.Tasks = truncate(f, "findings", f.Findings, limit), truncate(f, "tasks", f.Tasks, limit)
	f.Packages = truncate(f, "packages", f.Packages, limit)
	return f, errors.Join(errs[:]...)
}

// truncate bounds a list and notes if it had more. The result is never nil.
func truncate[T any](f *Found, key string, list []T, limit int) []T {
	if len(list) > limit {
		f.Truncated[key], list = true, list[:limit]
	}
	return append([]T{}, list...)
}

func (h *History) searchRuns(ctx context.Context, f *Found, text string, limit, jobRuns int) ([]*model.Run, error) {
	var byCommit []*model.Run
	var commitErr error
	if commit := strings.ToLower(text); len(commit) >= 4 && strings.Trim(commit, "0123456789abcdef") == "" {
		byCommit, commitErr = h.db.Runs(ctx, model.RunQuery{Commit: commit, Limit: limit + 1})
	}
	byID, idErr := h.db.RunsByIDPrefix(ctx, text, limit+1)
	byJob, jobErr := h.db.RunsByJobName(ctx, text, jobRuns+1)
	byReason, reasonErr := h.db.Runs(ctx, model.RunQuery{Reason: text, Limit: limit + 1})
	seen := map[string]bool{}
	return slices.DeleteFunc(slices.Concat(byID, byCommit, byReason, truncate(f, "runs", byJob, jobRuns)), func(r *model.Run) bool {
		defer func() { seen[r.ID] = true }()
		return seen[r.ID]
	}), errors.Join(commitErr, idErr, jobErr, reasonErr)
}
