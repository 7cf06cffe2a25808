package bench

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"sync"

	"rotunda"
	"rotunda/client/api"
)

// rooms holds the small rooms that a load test creates. The crowd is the set of all simulated clients: its first
// members are speakers, and the rest are listeners. Member i is in room i modulo the number of rooms.
type rooms struct {
	*talk
	base    string
	creator string         // token that creates the rooms if guests may not
	callers bool           // see Config.Callers
	stage   int            // users on each stage
	feeds   sync.WaitGroup // of the hosts who do not speak
	all     []smallRoom
}

type smallRoom struct {
	id       rotunda.RoomID
	host     *api.Client
	feed     io.Closer // keeps a host who does not speak in the room; otherwise nil
	speakers []*api.Client
}

// newRooms returns nil if the run targets an existing room.
func newRooms(cfg Config) *rooms {
	if cfg.Rooms == 0 {
		return nil
	}
	return &rooms{base: cfg.URL, creator: cfg.Token, callers: cfg.Callers, stage: cfg.stageSize(), all: make([]smallRoom, cfg.Rooms), talk: newTalk(cfg)}
}

// speakers returns how many members of the crowd speak.
func (c Config) speakers() int { return c.Rooms * c.Speakers }

// stageSize returns how many users are on the stage of each room.
func (c Config) stageSize() int {
	if c.Callers {
		return c.Speakers + 1
	}
	return c.Speakers
}

// open creates the rooms and puts their speakers on stage, working on atOnce rooms concurrently.
func (r *rooms) open(ctx context.Context, atOnce int) error {
	next := make(chan *smallRoom) // closed here
	var mu sync.Mutex
	var failed error
	var workers sync.WaitGroup
	for range atOnce {
		workers.Go(func() {
			for room := range next {
				if err := r.openOne(ctx, room); err != nil {
					mu.Lock()
					failed = cmp.Or(failed, err)
					mu.Unlock()
				}
			}
		})
	}
	for i := range r.all {
		mu.Lock()
		over := failed != nil
		mu.Unlock()
		if over || ctx.Err() != nil {
			break
		}
		next <- &r.all[i]
	}
	close(next)
	workers.Wait()
	return errors.Join(failed, ctx.Err())
}

func (r *rooms) openOne(ctx context.Context, room *smallRoom) error {
	host, err := api.SignIn(ctx, api.Target{Base: r.base}, "Host")
	if err != nil {
		return err
	}
	if room.id, err = r.create(ctx, host); err != nil {
		return fmt.Errorf("open a room: %w", err)
	}
	if room.host = host; r.callers {
		res, err := host.Send(ctx, http.MethodGet, api.RoomPath(room.id, "/events?brief=true"), nil, "text/event-stream")
		if err != nil {
			return fmt.Errorf("follow a room's events: %w", err)
		}
		room.feed = res.Body
		r.feeds.Go(func() { _, _ = io.Copy(io.Discard, res.Body) }) // until end closes it
	} else {
		room.speakers = []*api.Client{host}
	}
	for len(room.speakers) < r.perRoom {
		guest, err := api.SignIn(ctx, api.Target{Base: r.base}, fmt.Sprintf("Speaker %d", len(room.speakers)+1))
		if err == nil {
			err = guest.Call(ctx, http.MethodPost, api.RoomPath(room.id, "/requests?brief=true"), nil, nil)
		}
		if err == nil {
			err = host.Call(ctx, http.MethodPost, api.RoomPath(room.id, "/requests/"+string(guest.User)+"/approve"), nil, nil)
		}
		if err != nil {
			return fmt.Errorf("put a speaker on stage: %w", err)
		}
		room.speakers = append(room.speakers, guest)
	}
	return nil
}

// create creates a room with the given host.
func (r *rooms) create(ctx context.Context, host *api.Client) (rotunda.RoomID, error) {
	var made struct{ ID rotunda.RoomID }
	body := map[string]any{"title": "Load", "policy": map[string]int{"speakersMax": r.stage}}
	err := host.Call(ctx, http.MethodPost, "/v1/rooms", body, &made)
	if api.HasStatus(err, http.StatusForbidden) && r.creator != "" {
		body["host"] = map[string]string{"id": string(host.User), "name": "Host"}
		err = api.Connect(api.Target{Base: r.base, Token: r.creator}).Call(ctx, http.MethodPost, "/v1/rooms", body, &made)
	}
	if api.HasStatus(err, http.StatusForbidden) {
		err = fmt.Errorf("%w; pass --token with the output of `rotunda token --sub bench --assign-host`", err)
	}
	return made.ID, err
}

// member returns the room of member i of the crowd, and its user if it speaks.
func (r *rooms) member(i int) (id rotunda.RoomID, speaker *api.Client) {
	room := &r.all[i%len(r.all)]
	if r.speaks(i) {
		speaker = room.speakers[i/len(r.all)]
	}
	return room.id, speaker
}

// speaks reports whether member i of the crowd speaks.
func (r *rooms) speaks(i int) bool { return r != nil && i < len(r.all)*r.perRoom }

// begin unmutes a connected speaker and starts sending its audio.
func (r *rooms) begin(ctx context.Context, i int, l *listener) error {
	id, who := r.member(i)
	if err := who.Call(ctx, http.MethodDelete, api.RoomPath(id, "/participants/"+string(who.User)+"/mute"), nil, nil); err != nil {
		return fmt.Errorf("unmute: %w", err)
	}
	r.start(i, l)
	return nil
}

// end ends the rooms. It returns how many requests failed, and one of the errors.
func (r *rooms) end(ctx context.Context) (failed int, example error) {
	for i := range r.all {
		room := &r.all[i]
		if room.id == "" {
			continue
		}
		if err := room.host.Call(ctx, http.MethodDelete, api.RoomPath(room.id, ""), nil, nil); err != nil {
			failed, example = failed+1, err
		}
		if room.feed != nil {
			room.feed.Close()
		}
	}
	r.feeds.Wait()
	return failed, example
}
