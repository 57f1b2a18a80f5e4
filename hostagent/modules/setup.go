package modules

import (
	"context"
	"errors"
	"time"

	"volant/controller/project/compat"
	"volant/hostagent/facts"
	"volant/hostagent/modules/native"
	"volant/internal/argspec"
	"volant/internal/mounts"
	"volant/internal/py/value"
)

type setupArgs struct {
	GatherSubset  []string `arg:"gather_subset,default=all"`
	GatherTimeout int64    `arg:"gather_timeout,default=10"`
	Filter        []string `arg:"filter"`
	FactPath      string   `arg:"fact_path,type=path,default=/etc/ansible/facts.d"`
}

// setup gathers facts; package facts says what it leaves to Python.
func setup(ctx context.Context, c *native.Call, a *setupArgs) (native.Result, error) {
	// Facts ask every mounted file system for its size.
	if len(mounts.Current()) > 0 && (c.ReadOnly || facts.Blocked() && !c.NoPython) {
		return nil, native.HandBack("a file system may not respond")
	}
	out, err := facts.Collect(ctx,
		&facts.Host{
			Yum: c.Version != "" && !compat.YumRemoved.In(c.Version), OldDisks: c.Version != "" && !compat.LogicalSectors.In(c.Version), Core: compat.Of(c.Version),
			Environ: c.Environ, Python: c.Python, Now: c.Now, Cache: c.Cache, NoCache: c.NoFastPaths, NoPython: c.NoInterpreter, Run: c.FactScript,
		},
		&facts.Request{Subset: a.GatherSubset, Filter: a.Filter, Timeout: time.Duration(a.GatherTimeout) * time.Second, FactPath: a.FactPath})
	var back *facts.HandBack
	switch {
	case errors.As(err, &back):
		return nil, native.HandBack("%s", back.Reason)
	case err != nil:
		return nil, err
	}
	c.Warnings = append(c.Warnings, out.Warnings...)
	return value.DictOf("ansible_facts", out.Facts), nil
}

// emptyFilter gives filter its default, an empty list, which no tag can write.
func emptyFilter(s *argspec.Spec) {
	for i := range s.Options {
		if s.Options[i].Name == "filter" {
			s.Options[i].Default, s.Options[i].HasDef = value.ListOf(), true
		}
	}
}
