package plan_test

import (
	"bytes"
	"crypto/rand"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"volant/controller/change/plan"
	"volant/controller/report/record"
)

const fixture = "testdata/plan-1"

func TestStoredPlanOpens(t *testing.T) {
	p, err := plan.Read(fixture)
	if err != nil {
		t.Fatal(err)
	}
	if got, want := p.Report.Summary().String(), "Plan: 1 to add, 2 commands, on 2 of 2 hosts. Apply allows 1 task with any arguments."; got != want || len(p.ByHost()["h2"]) != 3 {
		t.Errorf("expected %q and three tasks on h2, got %q and %v", want, got, p.ByHost())
	}
	if _, err := p.Key([][]byte{[]byte("fixture")}); err != nil {
		t.Errorf("expected the vault password to give the key, got %v", err)
	}
	if _, err := p.Key([][]byte{[]byte("other")}); err == nil {
		t.Error("expected an error for another vault password")
	}
	if again, err := plan.Decode(p.Encode()); err != nil || again.Digest() != p.Digest() {
		t.Errorf("expected the same digest after encoding, got error %v", err)
	}
}

func TestDamageIsAnError(t *testing.T) {
	whole, err := os.ReadFile(fixture)
	if err != nil {
		t.Fatal(err)
	}
	flipped := bytes.Clone(whole)
	flipped[len(flipped)/2] ^= 1
	unknownHost := &plan.Plan{Salt: []byte("s"), Options: plan.Options{Playbooks: []string{"p"}}, Bindings: []plan.Binding{{Class: plan.ClassChange, Hosts: "3"}}}
	for _, c := range []struct {
		data []byte
		want string
	}{
		{nil, "not a plan"},
		{[]byte("- hosts: all\n"), "not a plan"},
		{bytes.Replace(whole, []byte("plan 1"), []byte("plan 2"), 1), "format that this release cannot read"},
		{whole[:len(whole)-3], "damaged"},
		{flipped, "damaged"},
		{append(bytes.Clone(whole), "more"...), "damaged"},
		{(&plan.Plan{}).Encode(), "incomplete"},
		{unknownHost.Encode(), "unknown hosts"},
	} {
		if _, err := plan.Decode(c.data); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("expected an error with %q, got %v", c.want, err)
		}
	}
}

func TestLargePlanIsReadFromItsRecord(t *testing.T) {
	p := &plan.Plan{Salt: make([]byte, 1100<<10), Options: plan.Options{Playbooks: []string{"p"}}} // more than one line of a record
	_, _ = rand.Read(p.Salt)
	recorded := func(file []byte) (*plan.Plan, error) {
		dir, r := t.TempDir(), record.New(record.Run{ID: "20260101-000000-abcd"}, nil)
		err := r.Open(dir)
		r.Plan(file)
		if err := errors.Join(err, r.Close(0, nil, nil, "")); err != nil {
			t.Fatal(err)
		}
		return plan.FromRecord(filepath.Join(dir, r.ID()+record.Suffix))
	}
	if got, err := recorded(p.Encode()); err != nil || got.Digest() != p.Digest() {
		t.Errorf("expected the same plan, got error %v", err)
	}
	if _, err := recorded(nil); !errors.Is(err, plan.ErrNoPlan) {
		t.Errorf("expected ErrNoPlan, got %v", err)
	}
}

func TestDigestOfASecretNeedsTheVaultPasswordOrArgon2(t *testing.T) {
	secret := []byte("hunter2")
	open, other := plan.NewKey(nil), plan.NewKey(nil)
	fast, slow := open.Digest(secret, false), open.Digest(secret, true)
	if !strings.HasPrefix(slow, "$") || strings.Contains(slow, fast) || !open.Matches(slow, secret) || open.Matches(slow, []byte("hunter3")) {
		t.Errorf("expected a slow digest that matches only the secret, got %q", slow)
	}
	if other.Matches(fast, secret) {
		t.Error("expected other digests in another plan")
	}
}
