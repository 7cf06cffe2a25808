package evidence

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"time"

	"rotunda"
	"rotunda/control/access"
	"rotunda/control/api"
	"rotunda/control/audit"
	"rotunda/control/report"
	"rotunda/control/room"
)

var errUnreachable = errors.New("a core node that may have the evidence is unreachable")

type (
	reportCall struct {
		Report string `path:"report" maxLength:"64" example:"4PT7VJ2X" doc:"The report's id."`
	}
	clipCall struct {
		Report string `path:"report" maxLength:"64" example:"4PT7VJ2X" doc:"The report's id."`
		ID     string `path:"id" maxLength:"64" example:"9f86d081884c7d65" doc:"The clip's id."`
	}
	// snapshot is also the format of a stored snapshot.
	snapshot struct {
		Name       string          `json:"name,omitempty" example:"Eve" doc:"The name in the user's profile."`
		NameInRoom string          `json:"nameInRoom,omitempty" example:"Ada" doc:"The name under which the user took part."`
		Bio        string          `json:"bio,omitempty" example:"Sailor." doc:"The user's bio."`
		Room       *room.Text      `json:"room,omitempty" doc:"The text that the room or its replay showed."`
		Events     []evidenceEvent `json:"events,omitempty" nullable:"false" doc:"The last 50 moderation events of the user or the room, oldest first."`
		Incomplete bool            `json:"incomplete,omitempty" doc:"Whether the profile, the picture or some events could not be read in time."`
	}
	evidenceEvent struct {
		Seq    uint64         `json:"seq" example:"17" doc:"The room's sequence number after this event."`
		At     time.Time      `json:"at" example:"2026-11-23T12:07:00Z" doc:"The time of the event."`
		Type   room.EventType `json:"type" example:"removed" doc:"The event type, as in the event stream."`
		By     rotunda.UserID `json:"by,omitempty" example:"g_9k2m4p7h" doc:"The user who acted. Omitted for automatic and operator actions."`
		ByName string         `json:"byName,omitempty" example:"Ada" doc:"That user's name."`
		User   rotunda.UserID `json:"user,omitempty" example:"g_7h2k9m4p" doc:"The affected user."`
		Name   string         `json:"name,omitempty" example:"Eve" doc:"That user's name."`
		Role   rotunda.Role   `json:"role,omitempty" example:"cohost" doc:"The affected user's new role."`
		Ban    bool           `json:"ban,omitempty" example:"true" doc:"Whether the user was banned."`
		Hold   bool           `json:"hold,omitempty" example:"true" doc:"Whether a mute also silenced the user."`
		Title  string         `json:"title,omitempty" example:"Tides" doc:"The room's new title."`
		Reason string         `json:"reason,omitempty" example:"Shouting." doc:"The reason."`
	}
	evidenceClip struct {
		ID    string    `json:"id" example:"9f86d081884c7d65" doc:"The clip's id."`
		From  time.Time `json:"from" example:"2026-11-23T12:06:00Z" doc:"When the audio starts."`
		Until time.Time `json:"until" example:"2026-11-23T12:07:00Z" doc:"When it ends."`

		Expires time.Time `json:"expires,omitzero" required:"false" example:"2026-12-21T12:07:00Z" doc:"When it expires, unless the report does first."`
	}
	evidence struct {
		User     rotunda.UserID `json:"user" example:"g_7h2k9m4p" doc:"The reported user, or the owner of the reported room or replay."`
		At       time.Time      `json:"at" example:"2026-11-23T12:07:00Z" doc:"When the evidence was stored."`
		Expires  time.Time      `json:"expires" example:"2027-05-22T12:07:00Z" doc:"When the report and its evidence expire."`
		Snapshot *snapshot      `json:"snapshot,omitempty" doc:"The room's text, the profile and the moderation events at the time of the report."`
		Avatar   string         `json:"avatar,omitempty" example:"data:image/png;base64,iVBORw0K" doc:"The user's picture at that time, as a data URL."`
		Clips    []evidenceClip `json:"clips" nullable:"false" doc:"The speaker's audio, oldest first. Merged reports can add clips."`
		Limited  bool           `json:"limited,omitempty" doc:"Whether a limit on clips or on storage kept audio out."`
		Erased   bool           `json:"erased,omitempty" doc:"Whether evidence was deleted after the answer, because the user deleted their profile."`
	}
)

func (s *service) register(r *api.Router) {
	s.Router = r
	const root = "/v1/operator/reports/{report}/evidence"
	const about = " Every request is recorded in the audit log. For a room that is restricted to other regions, the response is an error " +
		"of type elsewhere that lists the nodes to use."
	errs := []int{http.StatusNotFound, http.StatusServiceUnavailable}
	api.Register(r, api.Operation{
		ID: "readEvidence", Method: http.MethodGet, Path: root, Tag: "Operator", Summary: "Get a report's evidence", NeedsToken: true, Errors: errs,
		About: "Returns the room's text, the profile and the moderation events as they were, and lists the audio." + about,
		Edge:  api.Redirect, Tokens: api.OperatorTokens, Audit: api.AuditChange,
	}, s.readEvidence)
	api.RegisterStream(r, api.Operation{
		ID: "playEvidence", Method: http.MethodGet, Path: root + "/{id}", Tag: "Operator", Summary: "Play a report's audio", NeedsToken: true, Errors: errs,
		About:     "Returns a clip as the speaker sent it, without the loudness ceiling. Pauses are shortened to one second." + about,
		Responses: map[int]api.Content{http.StatusOK: {Description: "The Ogg Opus file.", Types: []string{"audio/ogg"}, Binary: true}},
		Edge:      api.Redirect, Tokens: api.OperatorTokens, Audit: api.AuditChange,
	}, s.playEvidence)
}

// find sends a query about a report to the nodes that may have its evidence. If they have some, it records the access.
func (s *service) find(ctx context.Context, q query) (r report.Report, found []response, err error) {
	reports, err := s.host.People.Reports.All(ctx)
	i := slices.IndexFunc(reports, func(r *report.Report) bool { return r.ID == q.Report && !r.Expires().Before(s.host.Expiry.Now()) })
	switch {
	case i >= 0:
		r, q.Room, q.Answered = *reports[i], reports[i].Room, !reports[i].Open()
	case err != nil:
		return r, nil, err
	default:
		return r, nil, fmt.Errorf("report: %w", report.ErrUnknown)
	}
	var fence rotunda.Fence
	if r.Room.Fenced() {
		state, err := s.Enter(ctx, r.Room)
		if err != nil {
			return r, nil, err
		}
		fence = state.Fence
	}
	nodes, down := s.cores(fence)
	found, missing := s.ask(ctx, nodes, q)
	switch {
	case len(found) > 0:
		s.Audit(ctx, audit.Entry{Target: r.ID, Room: r.Room, User: r.User, UserName: r.Name})
		return r, found, nil
	case down || missing:
		return r, nil, errUnreachable
	}
	return r, nil, fmt.Errorf("evidence: %w", report.ErrUnknown)
}

func (s *service) readEvidence(ctx context.Context, in *reportCall) (*api.BodyOf[evidence], error) {
	r, found, err := s.find(ctx, query{Report: in.Report})
	if err != nil {
		return nil, err
	}
	out := combine(found)
	out.Expires = r.Expires()
	return &api.BodyOf[evidence]{Body: out}, nil
}

// combine merges the copies of a report's evidence. It prefers the oldest complete snapshot.
func combine(found []response) evidence {
	slices.SortStableFunc(found, func(a, b response) int { return a.Record.At.Compare(b.Record.At) })
	out := evidence{User: found[0].Record.User, At: found[0].Record.At.UTC(), Clips: []evidenceClip{}}
	var clips []clip
	for _, f := range found {
		out.Limited, out.Erased, clips = out.Limited || f.Record.Limited, out.Erased || f.Record.Erased, append(clips, f.Record.Clips...)
		if snap := new(snapshot); json.Unmarshal(f.Snapshot, snap) == nil && (out.Snapshot == nil || out.Snapshot.Incomplete && !snap.Incomplete) {
			if out.Snapshot = snap; f.Avatar != nil {
				out.Avatar = "data:" + http.DetectContentType(f.Avatar) + ";base64," + base64.StdEncoding.EncodeToString(f.Avatar)
			}
		}
	}
	slices.SortStableFunc(clips, func(a, b clip) int { return a.From.Compare(b.From) }) // of two copies, the longer one comes first
	var listed []clip
	for _, c := range clips {
		if !slices.ContainsFunc(listed, func(o clip) bool { return o.Blob == c.Blob || o.At.Sub(c.At).Abs() < sameClip/2 }) {
			listed, out.Clips = append(listed, c), append(out.Clips, evidenceClip{ID: string(c.Blob), From: c.From, Until: c.Until, Expires: c.Expires.UTC()})
		}
	}
	return out
}

func (s *service) playEvidence(ctx context.Context, in *clipCall) (api.Stream, error) {
	_, found, err := s.find(ctx, query{Report: in.Report, Clip: blobID(in.ID)})
	if err != nil {
		return nil, err
	}
	return s.Download(nil, access.Download, nil, func(w http.ResponseWriter, _ *http.Request) error {
		w.Header().Set("Content-Type", "audio/ogg")
		w.Header().Set("Content-Length", strconv.Itoa(len(found[0].Ogg)))
		_, _ = w.Write(found[0].Ogg) // an error means that the client has disconnected
		return nil
	}), nil
}
