package ui

import "volant/controller/server/model"

// adminTab is one of the Admin pages.
type adminTab struct{ Name, Path string }

// adminTabs returns the Admin pages that this server has and the user may open.
func (p *Pages) adminTabs(u *model.User) (tabs []adminTab) {
	if u == nil {
		return nil
	}
	add := func(shown bool, name, path string) {
		if shown {
			tabs = append(tabs, adminTab{name, path})
		}
	}
	admin, viewer := p.Access != nil && u.Role.May(model.Administrator), u.Role.May(model.Viewer)
	add(admin, "Users", "/access")
	add(admin, "Audit log", "/access/log")
	add(admin && p.Relay != nil, "Enrolled hosts", "/access/callers")
	add(viewer && p.Executor != nil, "Servers", "/servers")
	add(viewer && p.Notifier != nil, "Notifications", "/notices")
	return tabs
}

// adminPage returns the Admin page of a tab.
func adminPage(tab string, data any) *Page {
	return &Page{Title: tab, Section: "admin", Tab: tab, Data: data}
}
