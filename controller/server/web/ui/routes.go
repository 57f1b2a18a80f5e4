package ui

import (
	"log/slog"
	"net/http"

	lru "github.com/hashicorp/golang-lru/v2"

	"volant/controller/server/auth"
	"volant/controller/server/relay"
	"volant/controller/server/status/runindex"
	"volant/controller/server/web/runlog"
	"volant/controller/server/work/dispatch"
	"volant/controller/server/work/live"
	"volant/controller/server/work/notify"
	"volant/controller/server/work/scheduler"
)

// Register adds the pages to a mux. All but /static/ are for users who are logged in.
func (p *Pages) Register(root *http.ServeMux) {
	mux, o := http.NewServeMux(), p.o
	root.Handle("/", p.withForm(mux))
	mux.HandleFunc("GET /static/", p.asset)
	mux.HandleFunc("GET /results/{result}", p.serve(p.result(mux)))
	mux.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) { p.fail(w, r, errNoPage) })
	mains, _ := lru.New[mainSlot, keptMain](keptMains)             // the size is positive
	diffs, _ := lru.New[runAndHost, map[int]string](keptHostDiffs) // the size is positive
	v := &views{History: o.History, Services: o.Services, diffs: diffs}
	(&fleetPages{p.renderer, v, o.Live}).register(mux)
	(&runPages{renderer: p.renderer, views: v, Live: o.Live, Log: o.Log, mains: mains}).register(mux)
	(&jobPages{p.renderer, v, o.Scheduler, o.Log}).register(mux)
	(&updatePages{p.renderer, v}).register(mux)
	(&adminPages{p.renderer, o.Access, o.Relay, o.Notifier, o.Services, o.Log}).register(mux)
	if o.Access != nil {
		o.Access.ErrorPage = p.Error
		(&accountPages{p.renderer, o.Access}).register(mux)
	}
}

// views reads what the pages of the fleet, of runs and of jobs have in common.
type views struct {
	History  *runindex.History
	Services *dispatch.Services
	diffs    *lru.Cache[runAndHost, map[int]string]
}

// fleetPages are the pages of all hosts, of single hosts and of the search.
type fleetPages struct {
	*renderer
	*views
	Live *live.Watcher
}

func (p *fleetPages) register(mux *http.ServeMux) {
	mux.HandleFunc("GET /{$}", p.serve(p.fleet))
	mux.HandleFunc("GET /hosts", p.serve(p.hosts))
	mux.HandleFunc("GET /hosts/{host}", p.serve(p.host))
	mux.HandleFunc("GET /search", p.serve(p.search))
	mux.HandleFunc("GET /live", p.liveFleet)
	mux.HandleFunc("POST /findings", p.serve(p.mark))
	mux.HandleFunc("POST /findings/{mark}/end", p.serve(p.unmark))
}

// runPages are the list of runs, the tabs of a run, and the forms that repeat or undo it.
type runPages struct {
	*renderer
	*views
	Live  *live.Watcher
	Log   *slog.Logger
	mains *lru.Cache[mainSlot, keptMain]
	logs  runlog.Cache
}

func (p *runPages) register(mux *http.ServeMux) {
	mux.HandleFunc("GET /runs", p.serve(p.runs))
	mux.HandleFunc("GET /runs.csv", p.serve(p.spreadsheet))
	mux.HandleFunc("GET /runs/{run}", p.serveRecords(p.run))
	mux.HandleFunc("GET /runs/{run}/log", p.serveRecords(p.runLog))
	mux.HandleFunc("GET /runs/{run}/hosts", p.serveRecords(p.runHosts))
	mux.HandleFunc("GET /runs/{run}/changes", p.serveRecords(p.runChanges))
	mux.HandleFunc("GET /runs/{run}/plan", p.serveRecords(p.runPlan))
	mux.HandleFunc("GET /runs/{run}/timing", p.serveRecords(p.runTiming))
	mux.HandleFunc("GET /runs/{run}/parameters", p.serveRecords(p.runParameters))
	mux.HandleFunc("GET /runs/{run}/text", p.serveRecords(p.text))
	mux.HandleFunc("GET /runs/{run}/tasks/{task}", p.serveRecords(p.task))
	mux.HandleFunc("GET /runs/{run}/hosts/{host}", p.serveRecords(p.hostInRun))
	mux.HandleFunc("GET /runs/{run}/compare/{other}", p.serveRecords(p.compare))
	mux.HandleFunc("GET /runs/{run}/again", p.serveRecords(p.again))
	mux.HandleFunc("POST /runs/{run}/again", p.serveRecords(p.marked))
	mux.HandleFunc("GET /runs/{run}/again/{which}", p.serveRecords(p.againOn))
	mux.HandleFunc("GET /runs/{run}/undo", p.serveRecords(p.undoForm))
	mux.HandleFunc("POST /runs/{run}/undo", p.serveRecords(p.undo))
	mux.HandleFunc("GET /live/{run}", p.serveRecords(p.liveRun))
}

// jobPages are the pages of jobs and of their requests and pipelines.
type jobPages struct {
	*renderer
	*views
	Scheduler *scheduler.Scheduler
	Log       *slog.Logger
}

func (p *jobPages) register(mux *http.ServeMux) {
	mux.HandleFunc("GET /jobs", p.serve(p.jobs))
	mux.HandleFunc("GET /requests", p.serve(redirectRequests))
	mux.HandleFunc("GET /ask", p.serveRecords(p.askForm))
	mux.HandleFunc("POST /ask", p.serveRecords(p.askHosts))
	mux.HandleFunc("POST /jobs", p.serveRecords(p.previewSelection))
	mux.HandleFunc("POST /jobs/{project}", p.serveRecords(p.syncProject))
	mux.HandleFunc("GET /jobs/{project}/{job}", p.serveRecords(p.job))
	mux.HandleFunc("POST /jobs/{project}/{job}", p.serveRecords(p.submit))
	mux.HandleFunc("POST /jobs/{project}/{job}/hosts", p.serveRecords(p.submitSelection))
	mux.HandleFunc("GET /jobs/{project}/{job}/rollback", p.serveRecords(p.rollbackForm))
	mux.HandleFunc("POST /jobs/{project}/{job}/rollback", p.serveRecords(p.rollBack))
	mux.HandleFunc("GET /jobs/{project}/{job}/remediate", p.serveRecords(p.remediate))
	mux.HandleFunc("POST /jobs/{project}/{job}/remediate", p.serveRecords(p.submitRemedy))
	mux.HandleFunc("GET /jobs/{project}/{job}/updates", p.serveRecords(p.previewUpdate))
	mux.HandleFunc("POST /jobs/{project}/{job}/schedules/{schedule}/pause", p.serveRecords(p.pauseSchedule))
	mux.HandleFunc("POST /jobs/{project}/{job}/schedules/{schedule}/resume", p.serveRecords(p.resumeSchedule))
	mux.HandleFunc("POST /jobs/{project}/{job}/remediation/resume", p.serveRecords(p.resumeRemediation))
	mux.HandleFunc("POST /jobs/{project}/{job}/release/confirm", p.serveRecords(p.confirmRelease))
	mux.HandleFunc("POST /jobs/{project}/{job}/convergence/resume", p.serveRecords(p.resumeConvergence))
	mux.HandleFunc("POST /jobs/holds/{hold}/release", p.serveRecords(p.release))
	mux.HandleFunc("POST /pause", p.serveRecords(p.pause))
	mux.HandleFunc("POST /hooks/{project}", p.webhook)
	mux.HandleFunc("GET /requests/{request}", p.serveRecords(p.request))
	mux.HandleFunc("POST /requests/{request}/{action}", p.serveRecords(p.decide))
	mux.HandleFunc("GET /pipelines", p.serve(redirectPipelines))
	mux.HandleFunc("GET /pipelines/{request}", p.serveRecords(p.pipeline))
	mux.HandleFunc("POST /pipelines/{request}/{action}", p.serveRecords(p.actOnPipeline))
}

// updatePages are the pending updates, and the hosts that lack them.
type updatePages struct {
	*renderer
	*views
}

func (p *updatePages) register(mux *http.ServeMux) {
	mux.HandleFunc("GET /updates", p.serve(p.updates))
	mux.HandleFunc("GET /updates.csv", p.serve(p.updatesSpreadsheet))
	mux.HandleFunc("GET /updates/hosts", p.serve(p.hosts))
	mux.HandleFunc("GET /updates/hosts.csv", p.serve(p.hostsSpreadsheet))
}

// accountPages are the login and a user's own account.
type accountPages struct {
	*renderer
	Access *auth.Access
}

func (p *accountPages) register(mux *http.ServeMux) {
	mux.HandleFunc("GET /login", p.serve(p.login))
	mux.HandleFunc("POST /login", p.serve(p.submitLogin))
	mux.HandleFunc("POST /logout", p.serve(p.logout))
	mux.HandleFunc("GET /oidc/login", p.serve(p.oidcLogin))
	mux.HandleFunc("GET /oidc/callback", p.serve(p.oidcCallback))
	mux.HandleFunc("GET /first/{secret}", p.serve(p.invited))
	mux.HandleFunc("POST /first/{secret}", p.serve(p.accept))
	mux.HandleFunc("GET /invite/{secret}", p.serve(p.invited))
	mux.HandleFunc("POST /invite/{secret}", p.serve(p.accept))
	mux.HandleFunc("GET /account", p.serve(p.account))
	mux.HandleFunc("POST /account/password", p.serve(p.changePassword))
	mux.HandleFunc("POST /account/oidc", p.serve(p.connectOIDC))
	mux.HandleFunc("POST /account/tokens", p.serve(p.makeToken))
	mux.HandleFunc("POST /account/tokens/{id}/remove", p.serve(p.removeToken))
	mux.HandleFunc("POST /access/tokens/{id}/remove", p.serve(p.removeToken))
	mux.HandleFunc("POST /account/sessions/{id}/end", p.serve(p.endSession))
}

// adminPages are the tabs of the section Admin.
type adminPages struct {
	*renderer
	Access   *auth.Access
	Relay    *relay.Relay
	Notifier *notify.Notifier
	Services *dispatch.Services
	Log      *slog.Logger
}

func (p *adminPages) register(mux *http.ServeMux) {
	mux.HandleFunc("GET /servers", p.serve(p.servers))
	mux.HandleFunc("POST /servers/{server}/drain", p.serve(p.drain(true)))
	mux.HandleFunc("POST /servers/{server}/undrain", p.serve(p.drain(false)))
	if p.Notifier != nil {
		mux.HandleFunc("GET /notices", p.serve(p.notices))
		mux.HandleFunc("POST /notices", p.serve(p.testNotice))
	}
	if p.Access == nil {
		return
	}
	mux.HandleFunc("GET /access", p.serve(p.people))
	mux.HandleFunc("GET /access/teams", p.serve(p.teams))
	mux.HandleFunc("GET /access/tokens", p.serve(p.tokens))
	mux.HandleFunc("POST /access/invitations", p.serve(p.invite))
	mux.HandleFunc("POST /access/invitations/{id}/withdraw", p.serve(p.withdraw))
	mux.HandleFunc("GET /access/people/{name}", p.serve(p.person))
	mux.HandleFunc("POST /access/people/{name}/{action}", p.serve(p.changePerson))
	mux.HandleFunc("GET /access/log", p.serve(p.log))
	mux.HandleFunc("GET /access/log.csv", p.serve(p.logSpreadsheet))
	if p.Relay != nil {
		mux.HandleFunc("GET /access/callers", p.serve(p.callers))
		mux.HandleFunc("POST /access/callers", p.serve(p.enroll))
		mux.HandleFunc("POST /access/enrollments/{id}/revoke", p.serve(p.revokeEnrollment))
		mux.HandleFunc("GET /access/callers/{host}", p.serve(p.caller))
		mux.HandleFunc("POST /access/callers/{host}", p.serve(p.configureCaller))
		mux.HandleFunc("POST /access/callers/{host}/remove", p.serve(p.removeCaller))
		mux.HandleFunc("POST /access/callers/{host}/project", p.serve(p.assignCaller))
		mux.HandleFunc("POST /access/callers/{host}/jobs", p.serve(p.admitCaller))
	}
}
