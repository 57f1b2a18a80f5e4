package recordsync

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"volant/controller/report/record"
	"volant/controller/server/storage/store"
)

// factsDelay is how long the index waits for each file of facts that the sender is asked for.
const factsDelay = 20 * time.Millisecond

var errOwn = &record.Refused{Reason: "the server has a different record with this name", Size: -1}

// Receive is record.Receiver.Take for several servers: each request of a sender may reach
// another one. What it confirms is in the database.
func (a *Archive) Receive(ctx context.Context, id, from string, offset int64, body []byte) (size int64, missing []string, err error) {
	a.checkers <- struct{}{}
	piece, err := record.CheckPiece(id, offset, body)
	<-a.checkers
	if err != nil {
		return 0, nil, err
	}
	if missing, err = a.useFacts(ctx, piece.Facts); err != nil {
		return 0, nil, err
	}
	var delay time.Duration
	if len(missing) > 0 {
		delay = time.Second + time.Duration(len(missing))*factsDelay
	}
	unlock := a.lock(id)
	_, _, err = a.upload(ctx, id) // the sender may write to this server's directory
	unlock()
	if err == nil {
		err = a.write(ctx, func(tx *store.Tx) error { return a.storePiece(ctx, tx, id, from, offset, piece, delay) })
	}
	if errors.Is(err, errOwn) {
		if dir, err := a.Dir(ctx, id); err == nil && dir.Has(id, offset, body) {
			return offset + int64(len(body)), nil, nil
		}
	}
	if err != nil {
		return 0, nil, err
	}
	a.db.Notify(topicChanged)
	if offset == 0 || piece.Hosts || piece.Last {
		a.db.Notify(topicDue)
	}
	return offset + int64(len(piece.Bytes)), missing, nil
}

func (a *Archive) storePiece(ctx context.Context, tx *store.Tx, id, from string, offset int64, piece *record.Piece, delay time.Duration) error {
	e, err := tx.LockRecord(ctx, id)
	switch {
	case err != nil:
		return err
	case e.Exists() && e.From == "":
		return errOwn
	case e.Exists() && e.From != from:
		return &record.Refused{Reason: "this record was sent by another user", Size: -1}
	case e.Size != offset:
		return &record.Refused{Reason: fmt.Sprintf("the server has %d bytes of this record, not %d", e.Size, offset), Size: e.Size}
	}
	opened := e.State != store.RecordOpen
	if opened {
		n, err := tx.CountOpenRecords(ctx, from)
		if err != nil {
			return err
		}
		if n >= record.MaxReceiving {
			return fmt.Errorf("%s is already uploading %d records", from, n)
		}
	}
	e.State, e.From, e.Digest, e.Modified = store.RecordOpen, from, cmp.Or(e.Digest, piece.Identity), time.Now().UnixNano()
	if piece.Last {
		e.State = store.RecordClosed
	}
	if err := tx.AppendRecord(ctx, &e, piece.Bytes); err != nil {
		return err
	}
	if opened || piece.Hosts || piece.Last {
		if err := tx.ReviseRecord(ctx, &e, delay); err != nil {
			return err
		}
	}
	return tx.SaveRecord(ctx, &e, record.ReceiveTimeout)
}
