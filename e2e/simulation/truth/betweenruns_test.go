package truth

import (
	"slices"
	"strings"
	"time"

	"volant/controller/report/record"
	"volant/controller/server/model"
	"volant/internal/testkit/sample"
	"volant/wire"
)

// overwrite changes a file of some jobs on a host.
func (w *world) overwrite(host string, jobs ...string) {
	for _, job := range jobs {
		w.edit(host, job, release)
	}
}

// recordAdhoc records an ad hoc command on a host.
func (w *world) recordAdhoc(project string, outcome byte, host string, lines ...record.Line) {
	w.note("an ad hoc command of %s runs on %s", project, host)
	w.disturb()
	id, err := sample.Write(string(w.index.Records()), sample.Run{
		Begun: w.now(), Command: "adhoc", Job: project + "/adhoc", Hosts: []string{host}, Lines: lines,
		Tasks: []sample.Task{{Name: "copy", Took: time.Millisecond, On: func(string) sample.Outcome { return sample.Outcome{Is: outcome} }}},
	})
	w.must(err)
	w.must(w.index.Add(w.t.Context(), id))
	w.wait(time.Second)
}

func (w *world) expectStatus(job, host string, want model.HostStatus) {
	w.t.Helper()
	if w.status(job, host) != want {
		w.t.Fatalf("expected %s to be %s in the job %s, got %s", host, want, job, w.why(job, host))
	}
}

func leaveGroup(w *world) {
	w.settle()
	w.move("web2", db)
	w.settle()
	page, err := w.index.Host(w.t.Context(), "web2")
	w.must(err)
	for _, j := range page.Jobs {
		w.expect(j.Removed == (j.Job == project+"/"+web), "the host to have left only web, got "+w.why(web, "web2"))
	}
	w.expect(slices.Equal(w.hostsOfRelease(web), []string{"web1"}), "the release not to list the host")

	w.move("web2", web)
	w.settle()
	w.expectStatus(web, "web2", model.HostInSync)
}

func rejoinGroup(w *world) {
	w.settle()
	w.move("web2", db)
	w.settle()
	w.overwrite("web2", web)
	w.crash(time.Second)
	w.move("web2", web)
	for range 40 {
		w.wait(time.Second)
		w.requireTruth(web)
	}
	w.expectStatus(web, "web2", model.HostDrifted)
	w.releaseAll()
}

func changeByAdhocCommand(w *world) {
	w.settle()
	w.recordAdhoc(project, record.OK, "lb1")
	w.recordAdhoc(project, record.Changed, "lb1", &record.Changes{Task: 1, Host: "lb1", ReadsOnly: true, Changes: []wire.Change{{Kind: wire.ChangeProgram}}})
	w.recordAdhoc("other", record.Changed, "lb1")
	w.overwrite("web2", web, tools)
	w.recordAdhoc(project, record.Changed, "web2")
	w.requireTruth(jobs...)
	w.settle()
	w.expectStatus(base, "web2", model.HostInSync)
	w.expectStatus(web, "web2", model.HostDrifted)
	w.expectStatus(tools, "web2", model.HostUnknown)
	w.expectStatus(tools, "lb1", model.HostInSync)

	// An input that changes and changes back is no evidence.
	before := w.inventory["web2"]
	w.setVariable("web2", zone)
	w.settle()
	w.expectStatus(tools, "web2", model.HostPending)
	w.setEntry("web2", before)
	w.settle()
	w.requireTruth(jobs...)
	w.releaseAll()
	w.expectStatus(tools, "web2", model.HostInSync)
}

func configureHost(w *world) {
	w.setVariable("web1", zone)
	w.setVariable("web2", "unused")
	for range 10 {
		w.index.ExpireFleet()
		w.requireTruth(jobs...)
		w.wait(time.Second)
	}
	for _, job := range []string{base, tools} {
		w.expectStatus(job, "web1", model.HostPending)
		w.expectStatus(job, "web2", model.HostInSync)
	}
}

func (w *world) hostsOfRelease(job string) []string {
	history, err := w.index.PresentRevisions(w.ana(), project, job)
	w.must(err)
	return history.Released.Hosts
}

func restorePlainJob(w *world) {
	w.backUp()
	w.restore()
	w.overwrite("web2", tools)
	w.settle()
	w.expectStatus(tools, "web1", model.HostUnknown)
	w.expectStatus(tools, "web2", model.HostUnknown)
	w.check(tools)
	w.settle()
	w.expectStatus(tools, "web1", model.HostInSync)
	w.requireTruth(jobs...)

	w.push(tools, good)
	w.finishRequests()
	w.expect(len(w.hostsOfRelease(tools)) == 3, "all hosts to count after a run")
}

func restoreDepartedHost(w *world) {
	w.settle()
	w.backUp()
	w.depart("web2")
	w.restore()
	w.run(lb)
	warnings, err := w.server.Requests.Rollbacks().Warnings(w.ana(), w.request(w.last(lb).request))
	w.must(err)
	w.expect(len(warnings) == 1 && strings.Contains(warnings[0], "since the restore: web2."), "a warning that names the host")
	w.settle()
	w.expectStatus(web, "web2", model.HostUnknown)
	refusal := w.request(w.last(lb).request).Error
	w.expect(strings.Contains(refusal, "since the restore: web2."), "a refusal, because the host may have a replacement")

	w.depart("web2")
	w.settle()
	w.run(lb)
	w.settle()
	w.expect(!w.machines["lb1"].files[lb].backendHosts()["web2"], "the load balancer to follow the removal")
}
