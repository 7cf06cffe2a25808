package etcd

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// A scan returns every key once, and the keys that etcd counts for it grow in proportion to the log.
func TestScanIsLinear(t *testing.T) {
	for _, n := range []int{0, 1, scanPage, scanRangeMax + 1, 350_000} {
		random := rand.New(rand.NewPCG(1, uint64(n)))
		var keys []string
		for i := range n {
			switch id := fmt.Sprintf("%016x", random.Uint64()); i % 10 {
			case 0:
				keys = append(keys, entryKey("long", uint64(i)))
			case 1:
				keys = append(keys, headPrefix+id)
			default:
				keys = append(keys, rowPrefix+"_push_key/u/g_"+id)
			}
		}
		slices.Sort(keys)
		var got []string
		counted, requests := 0, 0
		err := scanRanges(prefix, func(page []*mvccpb.KeyValue) error {
			for _, kv := range page {
				got = append(got, string(kv.Key))
			}
			return nil
		}, func(from, below string) (*clientv3.GetResponse, error) {
			first, _ := slices.BinarySearch(keys, from)
			last, _ := slices.BinarySearch(keys, below)
			resp := &clientv3.GetResponse{Count: int64(last - first), More: last-first > scanPage}
			for _, key := range keys[first:min(last, first+scanPage)] {
				resp.Kvs = append(resp.Kvs, &mvccpb.KeyValue{Key: []byte(key)})
			}
			counted, requests = counted+last-first, requests+1
			return resp, nil
		})
		if err != nil || !slices.Equal(got, keys) {
			t.Fatalf("%d keys: the scan returned %d: %v", n, len(got), err)
		}
		if counted > 50*n || requests > 100+2*n/scanPage { // plain paging counts 680 times the largest size
			t.Errorf("%d keys: etcd counted %d in %d requests", n, counted, requests)
		}
	}
}
