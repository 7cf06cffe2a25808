package etcd

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"rotunda"
	"rotunda/control/eventlog"
)

// ask retries a read-only call until it succeeds, ctx ends or the log is closed.
func ask[T any](ctx context.Context, l *Log, read func(context.Context) (T, error)) (answer T, err error) {
	return askWithin(ctx, l, l.Timeout(readTimeout), read)
}

// askWithin is like ask, with another timeout for each attempt.
func askWithin[T any](ctx context.Context, l *Log, timeout time.Duration, read func(context.Context) (T, error)) (answer T, err error) {
	if err := ctx.Err(); err != nil {
		return answer, fmt.Errorf("%w: %w", eventlog.ErrUnavailable, err)
	}
	for {
		actx, cancel := context.WithTimeout(ctx, timeout)
		answer, err = hedge(actx, l.servers(), read)
		cancel()
		if err == nil {
			return answer, nil
		}
		if rpctypes.Error(err) == rpctypes.ErrCompacted {
			return answer, ErrCompacted
		}
		if stop := l.pause(ctx, retryWait); stop != nil {
			if why := l.session.Load().failureReason(); why != "" { // etcd itself reports only a timeout
				err = errors.New(why)
			}
			return answer, fmt.Errorf("%w: %v: %w", eventlog.ErrUnavailable, err, stop)
		}
	}
}

// servers returns the number of servers that the client rotates through.
func (l *Log) servers() int { return max(1, len(l.session.Load().endpoints)) }

// hedge sends a read to one server, and to another each time hedgeAfter passes without a response, with at most one
// open call per server. A hung server therefore costs hedgeAfter instead of readTimeout. The first successful response
// wins. hedge returns after all calls have ended.
func hedge[T any](ctx context.Context, servers int, read func(context.Context) (T, error)) (answer T, err error) {
	if servers <= 1 {
		return read(ctx)
	}
	type result struct {
		answer T
		err    error
	}
	ctx, cancel := context.WithCancel(ctx)
	results := make(chan result, servers) // buffered so that no call blocks
	var calls sync.WaitGroup
	defer calls.Wait()
	defer cancel()
	late := time.NewTicker(hedgeAfter)
	defer late.Stop()
	call := func() {
		a, err := read(ctx)
		results <- result{a, err}
	}
	calls.Go(call)
	for asked, failed := 1, 0; failed < asked; {
		select {
		case r := <-results:
			if r.err == nil {
				return r.answer, nil
			}
			failed++
			err = r.err
		case <-late.C:
			if asked-failed < servers {
				asked++
				calls.Go(call)
			}
		}
	}
	return answer, err
}

// look implements source with a single read-only transaction.
func (l *Log) look(ctx context.Context, spans ...span) (rows [][]row, revision int64, err error) {
	ops := make([]clientv3.Op, len(spans))
	for i, s := range spans {
		var options []clientv3.OpOption
		if s.below != "" {
			options = append(options, clientv3.WithRange(s.below), clientv3.WithLimit(int64(s.limit)))
		}
		if s.last {
			options = append(options, clientv3.WithSort(clientv3.SortByKey, clientv3.SortDescend))
		}
		if s.keysOnly {
			options = append(options, clientv3.WithKeysOnly())
		}
		ops[i] = clientv3.OpGet(s.from, options...)
	}
	resp, err := ask(ctx, l, func(ctx context.Context) (*clientv3.TxnResponse, error) {
		return l.client().Txn(ctx).Then(ops...).Commit()
	})
	if err != nil {
		return nil, 0, err
	}
	rows = make([][]row, len(spans))
	for i, answer := range resp.Responses {
		for _, kv := range answer.GetResponseRange().Kvs {
			rows[i] = append(rows[i], row{key: string(kv.Key), value: kv.Value, changed: kv.ModRevision})
		}
	}
	return rows, resp.Header.Revision, nil
}

// Listen implements eventlog.Log. One watch serves all chains.
func (l *Log) Listen(ctx context.Context, room rotunda.RoomID, fn func(rotunda.RoomID, []eventlog.Entry) error) error {
	below, tell := allEntries, func(room rotunda.RoomID, entries []eventlog.Entry) error {
		if err := fn(room, entries); err != nil {
			return own{err}
		}
		return nil
	}
	if room != "" {
		below = entryPrefix(room)
	}
	for {
		resp, err := ask(ctx, l, func(ctx context.Context) (*clientv3.GetResponse, error) { return l.client().Get(ctx, headKey(room)) })
		if err == nil {
			err = tell("", nil)
		}
		if err == nil {
			err = l.watch(ctx, watching{below, resp.Header.Revision + 1, resyncEvery}, func(events []*clientv3.Event) error { return tellEntries(events, tell) })
		}
		switch mine, ok := errors.AsType[own](err); {
		case ok:
			return mine.error
		case ctx.Err() != nil:
			return ctx.Err()
		}
		if err := l.pause(ctx, retryWait); err != nil {
			return closedAsUnavailable(err)
		}
	}
}

// tellEntries passes the written entries to tell. Entries of the same append are passed together.
func tellEntries(events []*clientv3.Event, tell func(rotunda.RoomID, []eventlog.Entry) error) error {
	for len(events) > 0 {
		room, n := streamOf(string(events[0].Kv.Key)), 1
		for n < len(events) && streamOf(string(events[n].Kv.Key)) == room {
			n++
		}
		var entries []eventlog.Entry
		for _, ev := range events[:n] {
			s := eventlog.Slot{}
			if ev.Type == clientv3.EventTypePut {
				s = slots(room, []row{{key: string(ev.Kv.Key), value: ev.Kv.Value}})[0]
			}
			if s.Seq == 0 || s.Unreadable { // compacted or corrupt; Read will report which
				entries = nil
				break
			}
			entries = append(entries, s.Entry)
		}
		if err := tell(room, entries); err != nil {
			return err
		}
		events = events[n:]
	}
	return nil
}

// own wraps an error returned by the caller's callback.
type own struct{ error }

func closedAsUnavailable(err error) error {
	if errors.Is(err, errClosed) {
		return fmt.Errorf("%w: %w", eventlog.ErrUnavailable, err)
	}
	return err
}

// watching holds the parameters of a watch.
type watching struct {
	below string        // prefix of the keys
	from  int64         // revision of etcd
	every time.Duration // time until the caller must resynchronize with the log
}

// watch calls fn with each batch of changes. It always returns an error: that of the watch, fn or ctx, or errCheck
// after w.every.
func (l *Log) watch(ctx context.Context, w watching, fn func([]*clientv3.Event) error) error {
	wctx, cancel := context.WithCancel(clientv3.WithRequireLeader(ctx))
	defer cancel()
	changes := l.client().Watch(wctx, w.below, clientv3.WithPrefix(), clientv3.WithRev(w.from))
	check := time.NewTimer(w.every)
	defer check.Stop()
	for {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-l.closed:
			return errClosed
		case <-check.C:
			return errCheck
		case resp, ok := <-changes:
			if !ok {
				return errCut
			}
			if err := resp.Err(); err != nil {
				return err
			}
			if err := fn(resp.Events); err != nil {
				return err
			}
		}
	}
}
