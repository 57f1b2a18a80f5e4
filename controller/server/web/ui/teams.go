package ui

import (
	"maps"
	"net/http"
	"slices"
	"strings"

	"volant/controller/server/model"
)

// userRights are the teams of a user, and the user's rights on projects with access.
type userRights struct {
	Teams  []string
	Rights []rightsRow
}

type rightsRow struct {
	Project, Job string // Job is "" for all
	Rights       model.Rights
}

func rightsOf(policy model.Policy, u *model.User) userRights {
	out, may := userRights{Teams: policy.TeamsOf(u)}, policy.Permissions(u)
	for _, project := range slices.Sorted(maps.Keys(policy.Restricted)) {
		r, listed := may.Projects[project]
		if !listed { // an administrator
			r.Project = may.Others
		}
		if r.Project != 0 {
			out.Rights = append(out.Rights, rightsRow{project, "", r.Project})
		}
		for _, job := range slices.Sorted(maps.Keys(r.Jobs)) {
			out.Rights = append(out.Rights, rightsRow{project, job, r.Project | r.Jobs[job]})
		}
	}
	return out
}

// teamRow is a team with the accounts that are in it, and what it is granted.
type teamRow struct {
	model.Team
	Name    string
	Members []string
	Rights  []rightsRow
}

func teamRows(policy model.Policy, accounts []model.Account) (rows []teamRow) {
	for _, name := range slices.Sorted(maps.Keys(policy.Teams)) {
		row := teamRow{Name: name, Team: policy.Teams[name]}
		for _, a := range accounts {
			if a.Active() && row.Has(&a.User) {
				row.Members = append(row.Members, a.Name)
			}
		}
		alone := model.Policy{Restricted: policy.Restricted, Teams: map[string]model.Team{name: {Users: []string{name}}}}
		row.Rights = rightsOf(alone, &model.User{Name: name, Role: model.Member}).Rights
		rows = append(rows, row)
	}
	return rows
}

// teamsPage lists the teams of server.yml.
type teamsPage struct {
	Teams []teamRow
	List  *List
}

func (p *adminPages) teams(w http.ResponseWriter, r *http.Request) error {
	accounts, err := p.Access.DB.Accounts(r.Context())
	if err != nil {
		return err
	}
	page := &teamsPage{List: newList(r, "", "Filter by team or member")}
	page.Teams = pageOf(page.List, teamRows(p.Access.Policy(), accounts),
		func(t teamRow) string { return t.Name + " " + strings.Join(t.Members, " ") },
		byText("name", func(t teamRow) string { return t.Name }),
		byNumber("-members", func(t teamRow) int { return len(t.Members) }))
	return p.show(w, r, http.StatusOK, "teams", adminPage("Teams", page), page.List)
}
