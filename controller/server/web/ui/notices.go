package ui

import (
	"net/http"
	"strconv"

	"volant/controller/server/auth"
	"volant/controller/server/work/notify"
)

// shownNotices is how many the list filters and sorts. A link leads to older ones.
const shownNotices = 1000

// noticesPage lists the notifications.
type noticesPage struct {
	Deliveries []*notify.Delivery
	List       *List
	Window     int
	Older      int64 // there may be entries older than this one; 0 if there are none
	Targets    []string
	Admin      bool
}

func (p *adminPages) notices(w http.ResponseWriter, r *http.Request) error {
	before, _ := strconv.ParseInt(r.URL.Query().Get("before"), 10, 64) // otherwise it starts at the latest
	list, err := p.Notifier.List(r.Context(), before, shownNotices)
	if err != nil {
		return err
	}
	page := &noticesPage{List: newList(r, "", "Filter notifications"), Window: shownNotices, Targets: p.Notifier.Targets()}
	if len(list) == shownNotices {
		page.Older = list[len(list)-1].ID
	}
	page.Admin = isAdmin(r.Context())
	status := func(d *notify.Delivery) string { return deliveryLabels[d.State].Word }
	page.Deliveries = pageOf(page.List, list,
		func(d *notify.Delivery) string {
			return d.Notification.Title + " " + d.Target + " " + d.Channel + " " + status(d)
		},
		byNumber("-time", func(d *notify.Delivery) int64 { return d.ID }),
		byText("status", status),
		byText("title", func(d *notify.Delivery) string { return d.Notification.Title }))
	return p.show(w, r, http.StatusOK, "notices", adminPage("Notifications", page), page.List)
}

// testNotice sends a test notification for an administrator.
func (p *adminPages) testNotice(w http.ResponseWriter, r *http.Request) error {
	if !isAdmin(r.Context()) {
		return errRole
	}
	if err := p.Notifier.Test(r.Context(), r.PostFormValue("target"), auth.From(r.Context()).Name); err != nil {
		return err
	}
	return redirect(w, r, "/notices")
}
