package etcd

import (
	"cmp"
	"context"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"
)

const (
	// scanPage is the number of keys in one response. Even at SummaryMax bytes each, it stays far below the size limit.
	scanPage = 256
	// scanRangeMax is the number of keys above which a scan narrows its range.
	scanRangeMax = 8 * scanPage
	// scanAttemptTimeout is the timeout for one attempt to read a page. For the first pages, etcd counts all keys with the
	// prefix, which takes seconds on a busy machine.
	scanAttemptTimeout = 15 * time.Second
	// scanPageTimeout is the timeout for all attempts.
	scanPageTimeout = 2 * scanAttemptTimeout
)

// scan calls visit with pages of the keys that have a prefix, in ascending order and from one revision, which it returns.
// A page may be empty, and there is at least one. It returns ErrCompacted if etcd compacts that revision meanwhile.
func (l *Log) scan(ctx context.Context, prefix string, visit func([]*mvccpb.KeyValue) error, options ...clientv3.OpOption) (revision int64, err error) {
	err = scanRanges(prefix, visit, func(from, below string) (*clientv3.GetResponse, error) {
		ctx, cancel := context.WithTimeout(ctx, scanPageTimeout)
		defer cancel()
		page := append([]clientv3.OpOption{clientv3.WithRange(below), clientv3.WithLimit(scanPage), clientv3.WithRev(revision)}, options...)
		resp, err := askWithin(ctx, l, scanAttemptTimeout, func(ctx context.Context) (*clientv3.GetResponse, error) { return l.client().Get(ctx, from, page...) })
		if err == nil {
			revision = cmp.Or(revision, resp.Header.Revision)
		}
		return resp, err
	})
	return revision, err
}

// scanRanges chooses the ranges of a scan. For every page, etcd counts all keys up to the end of the range, so paging through
// one long range takes quadratic time. scanRanges therefore limits the range to the keys that share a prefix with the last
// key. It lengthens that prefix while the range is large, and shortens it when the range is exhausted. Unlike a streamed
// range, this works with every version of etcd and with the in-process client.
func scanRanges(prefix string, visit func([]*mvccpb.KeyValue) error, get func(from, below string) (*clientv3.GetResponse, error)) error {
	for from, within := prefix, prefix; ; {
		resp, err := get(from, end(within))
		if err == nil {
			err = visit(resp.Kvs)
		}
		switch {
		case err != nil:
			return err
		case resp.More:
			last := string(resp.Kvs[len(resp.Kvs)-1].Key)
			if from = last + "\x00"; resp.Count > scanRangeMax && len(within) < len(last) {
				within = last[:len(within)+1]
			}
		case within == prefix:
			return nil
		default:
			from, within = end(within), within[:len(within)-1]
		}
	}
}
