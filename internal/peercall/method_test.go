package peercall

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"rotunda"
)

type roomRequest struct {
	Room rotunda.RoomID `json:"room,omitempty"`
}

// The requests are written out, because released nodes route them by these fields.
func TestCallEncodesRequests(t *testing.T) {
	for want, c := range map[string]struct {
		Protocol
		roomRequest
	}{
		`{"v":1,"recording":0,"room":"abc"}`: {RoomState, roomRequest{"abc"}},
		`{"v":0,"recording":1}`:              {Recordings, roomRequest{}},
	} {
		echo := func(_ context.Context, _ rotunda.NodeID, request []byte) ([]byte, error) { return request, nil }
		got, err := Method[roomRequest, []byte]{Protocol: c.Protocol}.Call(t.Context(), echo, "b", c.roomRequest)
		if err != nil || string(got) != want {
			t.Errorf("sent %s (%v), want %s", got, err, want)
		}
	}
}

func TestCallReachesItsHandler(t *testing.T) {
	m := Method[roomRequest, []rotunda.RoomID]{Protocol: RoomState}
	table := m.Serve(func(_ context.Context, q roomRequest) ([]rotunda.RoomID, error) {
		return []rotunda.RoomID{q.Room}, q.Room.Valid()
	})
	send := func(ctx context.Context, _ rotunda.NodeID, request []byte) ([]byte, error) {
		return table.Serve(ctx, Caller{}, request)
	}
	got, err := m.Call(t.Context(), send, "b", roomRequest{"abcdefghij"})
	if err != nil || !slices.Equal(got, []rotunda.RoomID{"abcdefghij"}) {
		t.Errorf("got %v, %v, want the room of the request", got, err)
	}
	got, err = m.Call(t.Context(), send, "b", roomRequest{"../"})
	if err == nil || got != nil {
		t.Errorf("got %v, %v, want the handler's error", got, err)
	}
}

func TestInvalidResponseIsNoResult(t *testing.T) {
	m := Method[struct{}, []int]{Protocol: Report, ResponseMax: 8}
	for _, response := range []string{"", "[", `[1,"a"]`, "[1,2,3,4]"} {
		send := func(context.Context, rotunda.NodeID, []byte) ([]byte, error) { return []byte(response), nil }
		got, err := m.Call(t.Context(), send, "b", struct{}{})
		if got != nil || !errors.Is(err, ErrNoResult) {
			t.Errorf("%q returned %v, %v, want ErrNoResult", response, got, err)
		}
	}
}

func TestEachLimitsConcurrentCalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := Method[struct{}, int]{Protocol: Report, Timeout: time.Second}
		silent := func(ctx context.Context, _ rotunda.NodeID, _ []byte) ([]byte, error) {
			<-ctx.Done()
			return nil, ctx.Err()
		}
		nodes := []rotunda.NodeID{"c", "a", "b"}
		began := time.Now()
		results := Each(nodes, 2, func(node rotunda.NodeID) (int, error) { return m.Call(t.Context(), silent, node, struct{}{}) })
		for i, node := range nodes {
			if results[i].Node != node || Responded(results[i].Err) {
				t.Errorf("result %d is %+v, want a timeout of %s", i, results[i], node)
			}
		}
		if time.Since(began) != 2*time.Second {
			t.Errorf("three calls took %v, want two timeouts", time.Since(began))
		}
	})
}
