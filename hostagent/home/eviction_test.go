package home

import (
	"crypto/ed25519"
	"encoding/binary"
	"slices"
	"testing"
	"time"

	"volant/wire/session"
)

func numberedKey(n int) ed25519.PrivateKey {
	seed := make([]byte, ed25519.SeedSize)
	binary.BigEndian.PutUint32(seed, uint32(n))
	return ed25519.NewKeyFromSeed(seed)
}

func numberedPublic(n int) ed25519.PublicKey { return numberedKey(n).Public().(ed25519.PublicKey) }

// afterJobs returns the list after each of the keys from first to last has logged in once.
func afterJobs(list []Controller, first, last int) []Controller {
	now := time.Now()
	for n := first; n <= last; n++ {
		list = append(makeRoom(list, now), Controller{Key: numberedPublic(n), Added: now, Renewed: now, Expires: now.Add(DefaultLease)})
	}
	return list
}

func TestOneTimeKeysEvictOnlyEachOther(t *testing.T) {
	const laptop, server, lastJob = 0, 1000, 700
	h, g := openGate(t)
	change := func(change func([]Controller) []Controller) {
		t.Helper()
		if err := h.changeControllers(change); err != nil {
			t.Fatal(err)
		}
	}
	logIn := func(n int) {
		t.Helper()
		if err := h.Grant(Controller{Key: numberedPublic(n), Login: h.currentAccess("", 0)}, 0); err != nil {
			t.Fatal(err)
		}
	}

	// The laptop's key is older than the jobs. The server's comes when the list is full.
	logIn(laptop)
	change(func(list []Controller) []Controller { return afterJobs(list, 1, 300) })
	logIn(server)
	change(func(list []Controller) []Controller {
		list[len(list)-1].Added = time.Now().Add(-lastingAfter)
		return list
	})
	logIn(server)
	if err := g.Allow(numberedPublic(server)); err != nil {
		t.Fatal(err)
	}
	logIn(laptop)
	change(func(list []Controller) []Controller { return afterJobs(list, 301, lastJob-1) })
	logIn(lastJob)

	list, err := h.Controllers()
	if err != nil || len(list) != maxControllers {
		t.Fatalf("expected %d keys, got %d, %v", maxControllers, len(list), err)
	}
	for _, n := range []int{laptop, server, lastJob - recentControllers + 1, lastJob} {
		if indexOfKey(list, numberedPublic(n)) < 0 {
			t.Errorf("key %d was evicted", n)
		}
	}

	voucher := session.Vouch(numberedKey(server), numberedPublic(server+1), "second server", time.Now().Add(time.Hour))
	if !g.Redeem(numberedPublic(server+1), []session.Voucher{voucher}) {
		t.Error("the keys of jobs leave no room for a voucher")
	}
}

func TestLastingKeysLeaveRoomForNewOnes(t *testing.T) {
	var list []Controller
	for n := range 2 * maxControllers {
		list = afterJobs(list, n, n)
		list[len(list)-1].Lasting = hasRoomToLast(list)
	}

	firstRecent := slices.IndexFunc(list, func(c Controller) bool { return !c.Lasting })
	if len(list) != maxControllers || firstRecent != maxControllers-recentControllers {
		t.Fatalf("expected a full list that ends with the recent keys, got %d keys, of which %d last", len(list), firstRecent)
	}
	if !list[0].Key.Equal(numberedPublic(0)) {
		t.Error("the first lasting key was evicted")
	}
}
