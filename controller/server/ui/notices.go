package ui

import (
	"errors"
	"net/http"
	"strconv"

	"volant/controller/server/auth"
	"volant/controller/server/model"
	"volant/controller/server/notify"
)

// shownNotices is how many the list filters and sorts. A link leads to older ones.
const shownNotices = 1000

// noticesPage lists what people were told.
type noticesPage struct {
	Deliveries []*notify.Delivery
	List       *List
	Window     int
	Older      int64 // than this one there may be more; 0: there are none
	Targets    []string
	Admin      bool
}

func (p *Pages) notices(w http.ResponseWriter, r *http.Request) {
	before, _ := strconv.ParseInt(r.URL.Query().Get("before"), 10, 64) // else from the latest on
	list, err := p.Notifier.List(r.Context(), before, shownNotices)
	if err != nil {
		p.Error(w, r, http.StatusInternalServerError, err)
		return
	}
	page := &noticesPage{List: newList(r, "", "Filter notifications"), Window: shownNotices, Targets: p.Notifier.Targets()}
	if len(list) == shownNotices {
		page.Older = list[len(list)-1].ID
	}
	if who := auth.From(r.Context()); who != nil {
		page.Admin = who.Role.May(model.Administrator)
	}
	status := func(d *notify.Delivery) string { return deliveryLabels[d.State].Word }
	page.Deliveries = pageOf(page.List, list,
		func(d *notify.Delivery) string {
			return d.Notification.Title + " " + d.Target + " " + d.Channel + " " + status(d)
		},
		byNumber("-time", func(d *notify.Delivery) int64 { return d.ID }),
		byText("status", status),
		byText("title", func(d *notify.Delivery) string { return d.Notification.Title }))
	if !p.badList(w, r, page.List) {
		p.Render(w, r, http.StatusOK, "notices", adminPage("Notifications", page))
	}
}

// testNotice lets an administrator see whether notices arrive.
func (p *Pages) testNotice(w http.ResponseWriter, r *http.Request) {
	who := auth.From(r.Context())
	if who == nil || !who.Role.May(model.Administrator) {
		p.Error(w, r, http.StatusForbidden, nil)
		return
	}
	target := r.PostFormValue("target")
	err := p.Notifier.Test(r.Context(), target, who.Name)
	if m, ok := errors.AsType[model.UserError](err); ok {
		p.Error(w, r, http.StatusUnprocessableEntity, m)
		return
	}
	if err != nil {
		p.Error(w, r, http.StatusInternalServerError, err)
		return
	}
	http.Redirect(w, r, "/notices", http.StatusSeeOther)
}
