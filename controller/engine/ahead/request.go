package ahead

import (
	"bytes"
	"hash/maphash"
	"sync/atomic"
)

// request is a request to a host: the encoded Task, without its ID and without a password. The
// requests of hosts often differ only in a name or a checksum, so one may be stored as the beginning
// of another, a part of its own, and the end of the other.
type request struct {
	own            []byte
	base           *request // nil if own is the whole; it has no base itself
	prefix, suffix uint32   // bytes of base
	// password: the task became another user with a password.
	password bool
	// acts: sending the request ahead is useless, because no agent can answer it in time and without
	// side effects.
	acts atomic.Bool
	// actedBefore is what acts was at first.
	actedBefore bool
	next        *request // with the same hash
}

func (q *request) parts() (prefix, own, suffix []byte) {
	if q.base == nil {
		return nil, q.own, nil
	}
	return q.base.own[:q.prefix], q.own, q.base.own[len(q.base.own)-int(q.suffix):]
}

// body returns the encoded Task, which must not be changed.
func (q *request) body() []byte {
	if q.base == nil {
		return q.own
	}
	prefix, own, suffix := q.parts()
	return bytes.Join([][]byte{prefix, own, suffix}, nil)
}

// sum returns the hash of the body, without building it.
func (q *request) sum(seed maphash.Seed) uint64 {
	var h maphash.Hash
	h.SetSeed(seed)
	prefix, own, suffix := q.parts()
	for _, part := range [][]byte{prefix, own, suffix} {
		_, _ = h.Write(part) // never fails
	}
	return h.Sum64()
}

func (q *request) is(body []byte) bool {
	prefix, own, suffix := q.parts()
	return len(body) == len(prefix)+len(own)+len(suffix) && bytes.HasPrefix(body, prefix) && bytes.HasPrefix(body[len(prefix):], own) && bytes.HasSuffix(body, suffix)
}

// store copies a body, or only its difference from base if that saves at least a quarter.
func (q *request) store(body []byte, base *request) {
	prefix, suffix := 0, 0
	if base != nil {
		most := min(len(body), len(base.own))
		for prefix < most && body[prefix] == base.own[prefix] {
			prefix++
		}
		for prefix+suffix < most && body[len(body)-1-suffix] == base.own[len(base.own)-1-suffix] {
			suffix++
		}
	}
	if 4*(prefix+suffix) > len(body) {
		q.base, q.prefix, q.suffix, body = base, uint32(prefix), uint32(suffix), body[prefix:len(body)-suffix]
	}
	q.own = bytes.Clone(body)
}

// intern returns the request with that body, which all hosts share. place counts the requests that the
// host has made before.
func (r *Run) intern(body []byte, place int, password, acts bool) *request {
	sum := maphash.Bytes(r.seed, body)
	r.mu.Lock()
	defer r.mu.Unlock()
	q := r.requests[sum]
	for q != nil && (q.password != password || !q.is(body)) {
		q = q.next
	}
	if q == nil {
		q = &request{password: password, actedBefore: acts}
		q.store(body, r.bases[place])
		r.add(q, sum)
	}
	if q.base == nil {
		r.bases[place] = q
	}
	return q
}

// add registers a request under the hash of its body. mu is held, or r is not shared yet.
func (r *Run) add(q *request, sum uint64) {
	q.acts.Store(q.actedBefore)
	q.next, r.requests[sum] = r.requests[sum], q
}
