// Package bench makes load: thousands of listeners in one process, for any WHEP endpoint. To the server each is a real client:
// an ICE agent with consent (RFC 8445, RFC 7675), a DTLS 1.2 handshake, SRTP, and receiver reports about every five seconds.
// They are cheap because they share a reader: one goroutine reads all sockets and does everything that is due. A joined
// listener has no goroutine, timer or queue of its own.
//
// Every packet is counted by its sequence number and timed. A sample is decrypted and must be well-formed Opus.
//
// A listener holds a fixed state, a handshake's eight datagrams and a resource.Client's answer, whatever the server sends.
// Nothing is sent to an address that is not in the endpoint's answer. Run returns with every goroutine ended and every socket
// closed. Run may be called concurrently.
package bench

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"runtime"
	"time"
)

// The bounds of a load.
const (
	// ListenersMax is bounded by the ports that one address has towards another.
	ListenersMax   = 20_000
	ConcurrencyMax = 256
	holdMin        = time.Second
)

// Config describes a load. The zero value of a field means its documented default.
type Config struct {
	URL         string         // the WHEP endpoint
	Token       string         // bearer token; empty: none is sent
	HTTP        *http.Client   // nil: one of its own
	Listeners   int            // 1 to ListenersMax
	Duration    time.Duration  // how long everybody listens after joining; at least one second
	Ramp        float64        // joins a second; 0: as fast as they are answered
	Concurrency int            // joins under way at once, 1 to ConcurrencyMax; 0: 32
	JoinWithin  time.Duration  // after this time, listening begins with those who have joined; 0: a minute, and what Ramp takes
	Sample      int            // decrypt and check one packet in so many of each listener; 0: 50
	PacketMax   time.Duration  // the most audio in a packet (a=maxptime, RFC 8866 §6.4), whole milliseconds; 0: the server's choice
	Server      Server         // how to watch the server
	Raw         bool           // also measure the machine's own limit, on the packets that arrive
	Hostile     []Attack       // attacks on the server meanwhile
	Rooms       int            // open so many small rooms at the node whose address URL is; 0: URL is an endpoint. Listeners are spread over them
	Speakers    int            // with Rooms: in each of them
	Voice       []SpeechPacket // with Rooms: what speakers say, over and over
	Room        string         // URL of the room in a node's API: each listener is a guest with an event feed; empty: sound alone
	Churn       float64        // with Room: how many people a second leave while others come
	Hands       int            // with Room: how many raise their hands at once, halfway
	Progress    func(Progress)
	Logger      *slog.Logger // nil: silent
}

// Progress is how far a load has come. Packets and Missing are those of the phase.
type Progress struct {
	Phase             Phase
	Wanted, Joined    int
	Failed, Gone      int
	Packets, Missing  uint64
	Elapsed, Duration time.Duration // of the phase; Duration 0: open-ended
}

// Phase is what a load is doing.
type Phase string

// The phases, in order.
const (
	Opening   Phase = "opening rooms"
	Joining   Phase = "joining"
	Listening Phase = "listening"
	Raw       Phase = "measuring the machine"
	Leaving   Phase = "leaving"
)

// progressEvery is how often Config.Progress is called.
const progressEvery = 250 * time.Millisecond

// Validate reports every problem of a configuration at once.
func (c Config) Validate() error {
	var errs []error
	if c.URL == "" {
		errs = append(errs, errors.New("no WHEP endpoint"))
	}
	if c.Listeners < 1 || c.Listeners > ListenersMax {
		errs = append(errs, fmt.Errorf("invalid number of listeners %d: must be between 1 and %d", c.Listeners, ListenersMax))
	}
	if c.Rooms < 0 || c.Rooms > 0 && (c.Speakers < 1 || len(c.Voice) == 0 || c.Listeners%c.Rooms != 0) {
		errs = append(errs, fmt.Errorf("invalid number of rooms %d: must not be negative, and each room needs audio, a speaker and an equal share of the listeners", c.Rooms))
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

// ErrNobody says that not one listener could join.
var ErrNobody = errors.New("nobody could join")

// Run has the listeners join, listen and leave. If ctx ends early, it returns what was measured until then, without an error
// unless nobody had joined.
func Run(ctx context.Context, cfg Config) (Result, error) {
	if err := cfg.Validate(); err != nil {
		return Result{}, err
	}
	cfg = cfg.withDefaults()
	if err := descriptors(cfg); err != nil {
		return Result{}, err
	}
	// One more than there are cores: the reader waits in a system call and keeps one of the runtime's processors until that
	// notices, after 20 µs to 10 ms. With a single one, no handshake runs meanwhile, and half as many join in a second.
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(runtime.GOMAXPROCS(0) + 1))
	c, err := newCrowd(cfg)
	if err != nil {
		return Result{}, err
	}
	defer c.close()
	r := &run{cfg: cfg, crowd: c, watch: newWatch(cfg.Server)}
	return r.all(ctx)
}
