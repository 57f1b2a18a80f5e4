package truth

import (
	"context"
	"strings"
	"sync"
	"time"

	"volant/controller/server/model"
	"volant/controller/server/storage/secrets"
	"volant/controller/server/storage/store"
)

var sharedSecret = rules{enrolled: true, follow: followAll, onFailure: "halt", shared: true}

// holdWeb undoes a release, which keeps the web hosts from following a secret.
func (w *world) holdWeb() {
	w.push(web, good)
	w.finishRequests()
	w.expect(w.undoLast(web), "the undo to be accepted")
	w.settle()
}

// expectPassword checks that the load balancer and some web hosts can talk to each other.
func (w *world) expectPassword(want string, hosts ...string) {
	w.t.Helper()
	front := w.machines["lb1"].files[lb]
	w.expect(front[secret] == want, "lb1 to have "+want)
	w.expect(len(front.backendHosts()) == len(hosts), "other backends than "+front[backends])
	for _, host := range hosts {
		w.expect(w.machines[host].files[web][secret] == want, host+" to have "+want)
		w.expect(front.backendHosts()[host], "lb1 to list "+host)
	}
}

func scaleWhileSecretWaits(w *world) {
	shared := w.password
	w.holdWeb()
	w.rotate()
	w.enroll("web3", web)
	w.settle()
	w.expectPassword(shared, "web1", "web2", "web3")

	w.crash(time.Second)
	w.rotate()
	w.settle()
	w.leave("web2")
	w.enroll("web4", web)
	for range 300 {
		w.wait(100 * time.Millisecond)
		w.expect(w.status(lb, "lb1") != model.HostInSync, "lb1 not to be In sync at any time")
		w.expect(w.status(web, "web4") != model.HostInSync, "web4 not to be In sync at any time")
	}
	w.settle()
	w.expectPassword(shared, "web1", "web3", "web4")

	w.push(web, good)
	w.await("the canary to get the version", func() bool { return w.machines["web1"].files[web].version() == w.head[web] })
	w.expectPassword(w.password, "web1", "web3", "web4")
	w.finishRequests()
	w.expectRollout(model.PipelineSucceeded)
}

func runAutomaticallyWhileSecretWaits(w *world) {
	shared := w.password
	w.holdWeb()
	w.rotate()
	q, err := w.server.Requests.NewRequest(model.RunSpec{Project: project, Job: lb, Requester: model.Trigger(model.BySchedule)}, nil)
	w.must(err)
	w.update(func(ctx context.Context, tx *store.Tx) error { return tx.AddRequest(ctx, q) })
	w.server.Wake()
	w.settle()
	w.expect(w.request(q.ID).State == model.RequestFinished, "the schedule to run")
	w.expectPassword(shared, "web1", "web2")

	front := w.machines["lb1"]
	front.reloadFails = true
	w.leave("web2")
	w.await("the reload to fail", func() bool { return front.unloaded[lb] })
	front.reloadFails = false
	w.settle()
	w.expect(!front.unloaded[lb], "the failed run to be repeated")
	w.expectPassword(shared, "web1")

	w.run(lb)
	warnings, err := w.server.Requests.Rollbacks().Warnings(w.ana(), w.request(w.last(lb).request))
	w.must(err)
	w.expect(len(warnings) == 1 && strings.Contains(warnings[0], "new value of the secret"), "the request to warn")
	w.finishRequests()
	w.expect(front.files[lb][secret] == w.password, "the run of a user to apply the secret")
	w.settle()
	w.requireTruth(web, lb)
	w.expectFailure(web, "infra/lb already has the new value")
	w.push(web, good)
}

func arriveWithoutSharedValue(w *world) {
	shared := w.password
	w.holdWeb()
	w.must(secrets.NewSealed(w.dir, w.settings).Change(func(all map[string]secrets.Entry) error {
		delete(all, secret)
		return nil
	}))
	w.rotate()
	w.settle()
	w.enroll("web3", web)
	w.settle()
	w.expectPassword(shared, "web1", "web2")
	w.expect(strings.Contains(w.why(web, "web3"), "no longer has"), "web3 to wait with the reason")
	w.push(web, good)
}

func correctAfterHold(w *world) {
	w.holdWeb()
	w.rotate()
	w.settle()
	w.push(web, good)
	w.finishRequests()
	w.expectRollout(model.PipelineSucceeded)
	w.expectHeld(web, "web1", "web2")
}

func (w *world) expectFailure(job, want string) {
	w.t.Helper()
	all, err := w.db.Failures(w.t.Context())
	w.must(err)
	if got := model.FailuresOf(all, project, job); len(got) != 1 || !strings.Contains(got[0].Message, want) {
		w.t.Fatalf("expected a failure of %s with %q, got %v", job, want, got)
	}
}

func failToFollowSecret(w *world) {
	w.settle()
	shared := w.password
	front := w.machines["lb1"]
	front.reloadFails = true
	w.rotate()
	w.await("the reload to fail", func() bool { return front.unloaded[lb] })
	w.wait(5 * time.Second)
	w.crash(time.Second)
	w.enroll("web3", web)
	w.wait(20 * time.Second)
	for _, host := range []string{"web1", "web2", "web3"} {
		w.expect(w.machines[host].files[web][secret] == shared, host+" to have the value that lb1 has loaded")
	}
	w.expectFailure(web, "comes first, and has failed")

	front.reloadFails = false
	w.await("the reload to succeed", func() bool { return !front.unloaded[lb] })
	w.settle()
	w.expectPassword(w.password, "web1", "web2", "web3")
}

func rotateWithoutEarlierJob(w *world) {
	w.settle()
	shared := w.password
	w.setOnline("lb1", false)
	w.rotate()
	w.settle()
	w.expectPassword(shared, "web1", "web2")
	w.setOnline("lb1", true)
	w.settle()
	w.expectPassword(w.password, "web1", "web2")
}

func rotateWhileAgentIsDown(w *world) {
	w.settle()
	shared := w.password
	w.setOnline("web2", false)
	w.rotate()
	w.settle()
	w.expectPassword(shared, "web1", "web2")
	why := w.why(lb, "lb1")
	w.expect(strings.Contains(why, "web2") && strings.Contains(why, "remove it, or run"), "the host and the advice in: "+why)
	w.setOnline("web2", true)
	w.settle()
	w.expectPassword(w.password, "web1", "web2")

	w.setOnline("web2", false)
	w.rotate()
	w.settle()
	w.leave("web2")
	w.settle()
	w.expectPassword(w.password, "web1")
}

func rotateOnOtherRef(w *world) {
	ctx, stop := context.WithCancel(w.t.Context())
	var checkouts sync.WaitGroup
	checkouts.Go(func() { _ = w.server.Projects.Run(ctx) }) // it returns nil
	defer checkouts.Wait()
	defer stop()

	shared := w.password
	w.settle()
	w.commit(good, web)
	w.git.Git("branch", "hotfix")
	w.must(w.server.Projects.Sync(w.t.Context(), project))
	_, err := w.server.Requests.Submit(w.ana(), project, web, model.Options{Ref: "hotfix"}, "")
	w.must(err)
	w.finishRequests()
	w.rotate()
	w.wait(time.Minute)
	w.expectPassword(shared, "web1", "web2")

	w.push(web, good)
	w.settle()
	w.expectPassword(w.password, "web1", "web2")
}

// undoWarnings returns the warnings for previewing the undo of a job's last run on a host.
func (w *world) undoWarnings(job, host string) string {
	history, err := w.index.Revisions(w.ana(), project, job)
	w.must(err)
	q := &model.Request{State: model.RequestRunning}
	q.Options = model.Options{Check: true, Undo: &model.Undo{Run: history.Hosts[host].Run}}
	warnings, err := w.server.Requests.Rollbacks().Warnings(w.ana(), q)
	w.must(err)
	return strings.Join(warnings, " ")
}

func undoAfterRotation(w *world) {
	w.push(web, good)
	w.settle()
	w.expect(w.undoWarnings(web, "web1") == "", "no warning before the rotation")
	w.rotate()
	w.settle()
	w.expect(strings.Contains(w.undoWarnings(web, "web1"), "earlier value of the secret"), "a warning for the undo of the rotation")
	w.expect(!w.undoLast(web), "the undo to be refused")
	w.expect(w.rollBack(web), "the rollback to be accepted")
	w.settle()
	w.expectPassword(w.password, "web1", "web2")
}

func rotateWhileUnreachable(w *world) {
	w.settle()
	shared := w.password
	w.setOnline("web2", false)
	w.check(web)
	w.settle()
	w.rotate()
	w.settle()
	w.expectPassword(shared, "web1", "web2")
	w.expect(strings.Contains(w.why(lb, "lb1"), "unreachable"), "lb1 to wait with the reason")
	w.setOnline("web2", true)
	w.await("web2 to follow", func() bool { return w.machines["web2"].files[web][secret] == w.password })
	w.settle()
	w.expectPassword(w.password, "web1", "web2")
}

func failCanaryWhileSecretWaits(w *world) {
	shared := w.password
	w.push(web, good)
	w.await("the canary to get the version", func() bool { return w.machines["web1"].files[web].version() == w.head[web] })
	w.wait(time.Second)
	w.act(w.last(web), model.PipelineCancel)
	w.finishRequests()
	w.rotate()
	w.settle()
	w.expectPassword(shared, "web1", "web2")

	w.machines["web1"].reloadFails = true
	w.push(web, good)
	w.settle()
	w.expectRollout(model.PipelineHalted)
	w.act(w.last(web), model.PipelineCancel)
	w.settle()
	w.expect(w.machines["lb1"].files[lb][secret] == shared, "lb1 to keep the shared value")
	w.expect(w.machines["web2"].files[web][secret] == shared, "web2 to keep the shared value")

	w.machines["web1"].reloadFails = false
	w.push(web, good)
	w.settle()
	w.expectPassword(w.password, "web1", "web2")
}
