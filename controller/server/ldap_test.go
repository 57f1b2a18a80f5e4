package server_test

import (
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"testing"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/setup/settings"
	"volant/internal/testkit/ldaptest"
	"volant/internal/testkit/testwait"
)

func TestDeletedLDAPUserLosesSession(t *testing.T) {
	directory := ldaptest.Start(t)
	ben := directory.AddUser("ben", "secret")
	o := options(t)
	o.Settings.LDAP = directory.Config()
	o.Settings.LDAP.Groups, o.Settings.LDAP.Refresh = map[string]model.Role{"*": model.Viewer}, settings.Duration(time.Second)
	address := serving(t, o)
	jar, _ := cookiejar.New(nil) // never fails
	browser := &http.Client{Jar: jar}
	r, err := browser.PostForm(address+"/login", url.Values{"name": {"ben"}, "password": {"secret"}})
	if err != nil {
		t.Fatal(err)
	}
	if err := r.Body.Close(); err != nil || r.StatusCode != http.StatusOK {
		t.Fatalf("login: %s, %v; want 200", r.Status, err)
	}
	directory.Delete(ben)
	if !testwait.Poll(testwait.Timeout, func() bool {
		status, _ := getBy(t, browser, address+"/runs")
		return status == http.StatusUnauthorized
	}) {
		t.Error("the session still works, want 401")
	}
}
