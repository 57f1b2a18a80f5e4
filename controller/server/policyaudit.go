package server

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"volant/controller/server/auth"
	"volant/controller/server/model"
	"volant/controller/server/storage/datadir"
	"volant/internal/atomicfile"
)

// auditedPolicy has the sorted members of each team and the sorted grants of each project, in the
// words of the audit log.
type auditedPolicy struct {
	Teams    map[string][]string `json:"teams"`
	Projects map[string][]string `json:"projects"`
}

func describePolicy(p model.Policy) auditedPolicy {
	out := auditedPolicy{Teams: map[string][]string{}, Projects: map[string][]string{}}
	for name, team := range p.Teams {
		var members []string
		for kind, names := range map[string][]string{"user ": team.Users, "OIDC group ": team.OIDC, "LDAP group ": team.LDAP} {
			for _, member := range names {
				members = append(members, kind+member)
			}
		}
		out.Teams[name] = slices.Sorted(slices.Values(members))
	}
	for name, grants := range p.Restricted {
		rights := []string{"the restriction to teams"}
		for _, g := range grants {
			right := g.Rights.String() + " for the team " + g.Team
			if g.Job != "" {
				right += " on the job " + g.Job
			}
			rights = append(rights, right)
		}
		out.Projects[name] = slices.Sorted(slices.Values(rights))
	}
	return out
}

// auditPolicy adds the changes of teams and access to the audit log. It compares with a file, since
// server.yml may have been edited while the server was stopped.
func (s *Server) auditPolicy(ctx context.Context) {
	now, path := describePolicy(s.Settings.Current().Policy()), filepath.Join(s.Dir, datadir.Policy)
	current, _ := json.Marshal(now) // it has only strings
	stored, err := os.ReadFile(path)
	if string(stored) == string(current) {
		return
	}

	var before auditedPolicy
	if err == nil {
		err = json.Unmarshal(stored, &before)
	}
	if err == nil {
		ctx = auth.With(ctx, &model.User{Name: "system"})
		s.auditDifferences(ctx, "team changed", before.Teams, now.Teams)
		s.auditDifferences(ctx, "access changed", before.Projects, now.Projects)
	} else if !errors.Is(err, fs.ErrNotExist) {
		s.Log.Warn("The earlier teams cannot be read, so the audit log lacks their changes", "error", err)
	}
	if err := atomicfile.Replace(path, current, 0o600); err != nil {
		s.Log.Warn("Saving the teams failed, so the audit log may repeat their changes", "error", err)
	}
}

// auditDifferences adds an entry for each name whose list has changed.
func (s *Server) auditDifferences(ctx context.Context, action string, before, now map[string][]string) {
	names := slices.AppendSeq(slices.Collect(maps.Keys(before)), maps.Keys(now))
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		var parts []string
		if added := model.Without(now[name], before[name]); len(added) > 0 {
			parts = append(parts, "added: "+strings.Join(added, ", "))
		}
		if removed := model.Without(before[name], now[name]); len(removed) > 0 {
			parts = append(parts, "removed: "+strings.Join(removed, ", "))
		}
		if len(parts) > 0 {
			s.access.LogWhole(ctx, action, name, strings.Join(parts, "; ")) // the size of server.yml bounds it
		}
	}
}
