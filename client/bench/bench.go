// Package bench is a load generator that runs thousands of listeners in one process against any WHEP endpoint. To the
// server, each listener is a real client: it runs ICE with consent checks (RFC 8445, RFC 7675), a DTLS 1.2 handshake
// and SRTP, offers RED and NACK, and sends a receiver report about every five seconds.
// Listeners are cheap because one goroutine reads all sockets and does all periodic work for their media.
//
// In a Rotunda room, each listener is a guest who follows referrals, shows edges only a room token, and waits in line at a
// full mesh. With an event feed, it also leaves a draining node and sends playback reports.
//
// Every packet is timed and counted by its sequence number. A sample of the packets is decrypted and must be valid
// Opus.
//
// A listener's memory is bounded regardless of what the server sends: it holds fixed-size state, eight handshake
// datagrams and the SDP answer. Packets are sent only to addresses in that answer. Run ends all goroutines and closes
// all sockets before it returns. It may be called concurrently.
package bench

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"runtime"
	"time"

	"rotunda/client/api"
	model "rotunda/control/room"
)

// Limits of a Config.
const (
	// ListenersMax is limited by the number of source ports available for one destination address.
	ListenersMax   = 20_000
	ConcurrencyMax = 4096
	holdMin        = time.Second
)

// Config configures a load test. A field's zero value selects its documented default.
type Config struct {
	URL         string           // the WHEP endpoint
	Token       string           // bearer token; empty: none is sent
	HTTP        *http.Client     // nil: Run creates a client
	Listeners   int              // 1 to ListenersMax
	Duration    time.Duration    // how long to listen after all listeners have joined; at least one second
	Ramp        float64          // joins per second; 0: as fast as the server answers
	Concurrency int              // concurrent joins, without listeners who wait in line; 1 to ConcurrencyMax; 0: 32
	JoinWithin  time.Duration    // start measuring after this time even if joins are pending; 0: one minute plus the ramp time
	Sample      int              // decrypt and check one in this many packets per listener; 0: 50
	PacketMax   time.Duration    // maximum audio per packet (a=maxptime, RFC 8866 §6.4) in whole milliseconds; 0: the server chooses
	Server      Server           // how to measure the server's resource usage
	Raw         bool             // also measure a bare send loop with the same traffic, as a baseline
	Hostile     []Attack         // attacks to run against the server during the test
	Rooms       int              // create this many small rooms on the node at URL and spread the listeners over them; 0: URL is a WHEP endpoint
	Speakers    int              // with Rooms: speakers per room
	Voices      [][]SpeechPacket // with Rooms: the audio that speakers send in a loop; one for all of them, or one for each speaker of a room
	Callers     bool             // with Rooms: the host does not speak, so the loudness ceiling applies to every speaker
	Room        api.Target       // the room of URL, if it is Rotunda's; each listener is a guest, unless it has a token and Feeds is false
	Feeds       bool             // with Room: each listener has an event feed; false: audio only
	Wait        bool             // with Feeds: connect while the room is scheduled, and measure the time from its start to the first speech
	Churn       float64          // with Feeds: listeners replaced per second
	Hands       int              // with Feeds: how many listeners ask to speak at once, at the halfway point
	Progress    func(Progress)
	Logger      *slog.Logger // nil: no logging
}

// Progress reports the state of a running load test. Packets and Missing count only the current phase.
type Progress struct {
	Phase             Phase
	Wanted, Joined    int
	Failed, Gone      int
	InLine            int // listeners who wait for a place
	Packets, Missing  uint64
	Elapsed, Duration time.Duration // of the current phase; Duration is 0 if the phase has no fixed length
}

// Phase is a stage of a load test.
type Phase string

// The phases, in order.
const (
	Opening   Phase = "opening rooms"
	Joining   Phase = "joining"
	Waiting   Phase = "waiting" // for a scheduled room to start
	Listening Phase = "listening"
	Raw       Phase = "measuring the baseline"
	Leaving   Phase = "leaving"
)

// progressEvery is how often Config.Progress is called.
const progressEvery = 250 * time.Millisecond

// Validate returns an error that lists all problems of the configuration.
func (c Config) Validate() error {
	var errs []error
	if c.URL == "" {
		errs = append(errs, errors.New("no WHEP endpoint"))
	}
	if c.Listeners < 1 || c.Listeners > ListenersMax {
		errs = append(errs, fmt.Errorf("invalid number of listeners %d: must be between 1 and %d", c.Listeners, ListenersMax))
	}
	if c.Rooms < 0 || c.Rooms > 0 && (c.Speakers < 1 || len(c.Voices) == 0 || c.Listeners%c.Rooms != 0) {
		errs = append(errs, fmt.Errorf("invalid number of rooms %d: must not be negative, and each room needs audio, a speaker and an equal share of the listeners", c.Rooms))
	}
	if c.Rooms > 0 && c.stageSize() > model.StageMax {
		errs = append(errs, fmt.Errorf("invalid number of speakers %d: a stage has at most %d users, including the host", c.Speakers, model.StageMax))
	}
	if c.speakers()+c.Listeners > ListenersMax {
		errs = append(errs, fmt.Errorf("%d speakers and %d listeners exceed the limit of %d sessions", c.speakers(), c.Listeners, ListenersMax))
	}
	if c.Duration < holdMin {
		errs = append(errs, fmt.Errorf("invalid duration %v: must be at least %v", c.Duration, holdMin))
	}
	if c.Ramp < 0 {
		errs = append(errs, fmt.Errorf("invalid ramp %v: must not be negative", c.Ramp))
	}
	if c.Concurrency < 0 || c.Concurrency > ConcurrencyMax {
		errs = append(errs, fmt.Errorf("invalid concurrency %d: must be between 1 and %d", c.Concurrency, ConcurrencyMax))
	}
	if c.JoinWithin < 0 {
		errs = append(errs, fmt.Errorf("invalid join timeout %v: must not be negative", c.JoinWithin))
	}
	if c.Churn < 0 || c.Hands < 0 || c.Hands > max(0, c.Listeners) {
		errs = append(errs, fmt.Errorf("invalid churn %v or hands %d: neither may be negative, and hands must not exceed listeners", c.Churn, c.Hands))
	}
	if c.Wait && c.Rooms > 0 {
		errs = append(errs, errors.New("cannot wait for rooms that the load test creates"))
	}
	if c.Sample < 0 {
		errs = append(errs, fmt.Errorf("invalid sampling interval %d: must be at least 1", c.Sample))
	}
	if c.PacketMax < 0 || c.PacketMax%time.Millisecond != 0 {
		errs = append(errs, fmt.Errorf("invalid maximum packet duration %v: must be a positive whole number of milliseconds", c.PacketMax))
	}
	for _, a := range c.Hostile {
		if _, ok := attacks[a]; !ok {
			errs = append(errs, fmt.Errorf("unknown attack %q", a))
		}
	}
	return errors.Join(errs...)
}

func (c Config) withDefaults() Config {
	if c.Concurrency == 0 {
		c.Concurrency = 32
	}
	if c.JoinWithin == 0 {
		c.JoinWithin = time.Minute
		if c.Ramp > 0 {
			c.JoinWithin += time.Duration(float64(c.Listeners) / c.Ramp * float64(time.Second))
		}
	}
	if c.Sample == 0 {
		c.Sample = 50
	}
	if c.Logger == nil {
		c.Logger = slog.New(slog.DiscardHandler)
	}
	if c.Progress == nil {
		c.Progress = func(Progress) {}
	}
	return c
}

// ErrNoListeners means that no listener could join.
var ErrNoListeners = errors.New("no listener could join")

// Run runs a load test: the listeners join, receive audio and leave. If ctx ends early, Run returns the results so far,
// with a nil error unless no listener had joined.
func Run(ctx context.Context, cfg Config) (Result, error) {
	if err := cfg.Validate(); err != nil {
		return Result{}, err
	}
	cfg = cfg.withDefaults()
	if err := descriptors(cfg); err != nil {
		return Result{}, err
	}
	// Add one to GOMAXPROCS. The reader goroutine blocks in a system call and holds its P until the runtime retakes it,
	// after 20 µs to 10 ms. With a single P, no handshake runs during that time, which halves the join rate.
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(runtime.GOMAXPROCS(0) + 1))
	c, err := newCrowd(cfg)
	if err != nil {
		return Result{}, err
	}
	defer c.close()
	r := &run{cfg: cfg, crowd: c, watch: newWatch(cfg.Server)}
	return r.all(ctx)
}
