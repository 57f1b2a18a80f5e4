package ui

import (
	"errors"
	"net/http"
	"strconv"
	"strings"
	"time"

	"volant/controller/server/auth"
	"volant/controller/server/relay"
)

// callersPage lists the hosts that call the server.
type callersPage struct {
	form
	Hosts     []callerLine
	Connected int
	Until     time.Time // how long the command is good
}

type callerLine struct {
	*relay.Host
	Since time.Time // connected since; zero: it is away
}

func (p *Pages) registerCallers(mux *http.ServeMux) {
	mux.HandleFunc("GET /access/callers", func(w http.ResponseWriter, r *http.Request) {
		p.showCallers(w, r, http.StatusOK, &callersPage{form: form{Done: doneIn(r)}})
	})
	mux.HandleFunc("POST /access/callers", p.enrol)
	mux.HandleFunc("POST /access/callers/{host}/remove", p.removeCaller)
}

func (p *Pages) showCallers(w http.ResponseWriter, r *http.Request, status int, page *callersPage) {
	list, err := p.Relay.Hosts.List(r.Context())
	if err != nil {
		p.Error(w, r, http.StatusInternalServerError, err)
		return
	}
	for _, h := range list {
		since := p.Relay.Connected(h.Agent)
		if !since.IsZero() {
			page.Connected++
		}
		page.Hosts = append(page.Hosts, callerLine{h, since})
	}
	p.Render(w, r, status, "callers", &Page{Title: "Enrolled hosts", Section: "access", Data: page})
}

// enrol makes the command that installs the agent on hosts.
func (p *Pages) enrol(w http.ResponseWriter, r *http.Request) {
	values := map[string]string{}
	for _, name := range []string{"hosts", "days", "groups"} {
		values[name] = clipped(r.PostForm.Get(name))
	}
	hosts, herr := strconv.Atoi(values["hosts"])
	days, derr := strconv.Atoi(values["days"])
	if herr != nil || derr != nil {
		err := errors.New("How many hosts, and how many days, are whole numbers.") //nolint:staticcheck // shown as it is
		p.showCallers(w, r, http.StatusUnprocessableEntity, &callersPage{form: wrong("enrol", err, values)})
		return
	}
	e := relay.Enrolment{
		Hosts: hosts, Expires: time.Now().AddDate(0, 0, days), Who: auth.From(r.Context()).Name,
		Groups: strings.FieldsFunc(values["groups"], func(c rune) bool { return c == ',' || c == ' ' }),
	}
	if err := e.Check(time.Now()); err != nil {
		p.showCallers(w, r, http.StatusUnprocessableEntity, &callersPage{form: wrong("enrol", err, values)})
		return
	}
	command, err := p.Relay.Enrol(r.Context(), e)
	if err != nil {
		p.Error(w, r, http.StatusInternalServerError, err)
		return
	}
	p.Access.Log(r.Context(), "hosts may be enrolled", values["groups"], values["hosts"]+" within "+values["days"]+" days")
	p.showCallers(w, r, http.StatusCreated, &callersPage{form: form{Secret: command}, Until: e.Expires})
}

func (p *Pages) removeCaller(w http.ResponseWriter, r *http.Request) {
	name := r.PathValue("host")
	key, err := p.Relay.Hosts.Remove(r.Context(), name)
	if err != nil {
		p.Error(w, r, http.StatusInternalServerError, err)
		return
	}
	if key != nil {
		p.Relay.Withdraw(key)
		p.Access.Log(r.Context(), "host removed", name, "it calls no longer")
	}
	back(w, r, "/access/callers", "host")
}
