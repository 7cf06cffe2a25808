package routes

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"
	"time"

	"rotunda"
	"rotunda/control"
	"rotunda/control/api"
	"rotunda/control/api/ranking"
	"rotunda/control/room"
)

type (
	doorBody struct {
		Guests     bool            `json:"guests" doc:"Whether users can join as guests by giving a name."`
		SignIn     bool            `json:"signIn" doc:"Whether users can sign in at /v1/sign-in."`
		SignOutURL string          `json:"signOutUrl,omitempty" format:"uri" example:"https://id.example.org/logout" doc:"The identity provider's logout page."`
		Create     api.Creator     `json:"create" enum:"everyone,backend,accounts,scope" doc:"Who can create rooms: anyone with a token (everyone), tokens that the operator or a backend has signed (backend), signed-in users (accounts), or only tokens issued with the room:create scope (scope)."`
		Visibility room.Visibility `json:"visibility" enum:"public,unlisted,private" example:"public" doc:"The default visibility of new rooms."`
		Record     bool            `json:"record" doc:"Whether hosts may record their rooms."`

		Quality    room.Quality `json:"quality,omitempty" enum:"economy,standard,studio" example:"standard" doc:"The audio quality of rooms that do not set one."`
		QualityMax room.Quality `json:"qualityMax,omitempty" enum:"economy,standard,studio" example:"studio" doc:"The highest audio quality that a room can have."`

		RecordingKeep int64 `json:"recordingKeepSeconds,omitempty" doc:"How long a recording is kept after its room has ended, in seconds." example:"2592000"`

		KeepsPublished bool `json:"keepsPublished,omitempty" doc:"Whether a published replay can stay until it is unpublished." example:"true"`

		ReportAudio bool   `json:"reportAudio,omitempty" doc:"Whether a report keeps the reported speaker's last minute. Notify speakers before they unmute."`
		Contact     string `json:"contact,omitempty" format:"uri" example:"mailto:help@example.org" doc:"The operator's contact page or email address."`

		PublicURL string `json:"publicUrl,omitempty" format:"uri" example:"https://rooms.example.org" doc:"The base URL for links that are shared. Omitted if the mesh has no public name."`

		Origins map[rotunda.NodeID]string `json:"origins,omitempty" doc:"Without publicUrl: the base URL for links to a room, by the room's origin."`
	}
	edgesCall struct {
		Room string `query:"room" example:"k3v9q7m2x4ab" doc:"The room that the client wants to join."`
	}
	regionEntry struct {
		Region rotunda.Region `json:"region" example:"eu-west" doc:"The region's name."`
		Nodes  int            `json:"nodes" example:"3" doc:"The last known number of nodes in the region that accept sessions."`
		URL    string         `json:"url,omitempty" format:"uri" example:"https://eu-west-1.example.org" doc:"The base URL of a node in the region. Use it to create a room whose regions exclude this node's region. Omitted if no node is known."`
	}
	regionsBody struct {
		Own     rotunda.Region `json:"own" example:"us-east" doc:"The region of the responding node."`
		Regions []regionEntry  `json:"regions" nullable:"false" doc:"The regions, sorted by name."`
	}
	pingAnswer struct {
		Timing string `header:"Timing-Allow-Origin" example:"*" doc:"Allows pages of any origin to read the response's timing."`
	}
)

func (a *routes) registerMesh() {
	api.Register(a, api.Operation{
		ID: "getDoor", Crowd: true, Method: http.MethodGet, Path: "/v1/door", Tag: "People", Summary: "Get the sign-in options",
		About: "Returns whether clients should offer guest access, sign-in, or both.",
		Edge:  api.Proxy, Tokens: api.NoTokens, Audit: api.NotAudited,
	}, func(context.Context, *struct{}) (*api.BodyOf[doorBody], error) {
		door := doorBody{Guests: a.cfg.Signer != nil && a.cfg.Guests, SignIn: a.cfg.SignIn != nil, Create: a.cfg.Creator, Record: a.CheckRecording() == nil,
			Visibility: cmp.Or(a.cfg.Visibility, room.Public), PublicURL: a.cfg.PublicURL, Origins: a.Links().Origins()}
		door.SignOutURL = a.cfg.SignIn.LogoutURL()
		door.Quality, door.QualityMax = a.cfg.Quality.Apply(""), a.cfg.Quality.Ceiling()
		door.RecordingKeep = int64(a.Offers().RecordingKeep().Period / time.Second)
		door.KeepsPublished = a.Offers().Recording.KeepsPublished()
		door.ReportAudio, door.Contact = a.Offers().Evidence.Audio, a.cfg.People.Contact()
		return &api.BodyOf[doorBody]{Body: door}, nil
	})
	const tag = "Mesh"
	api.Register(a, api.Operation{
		ID: "listEdges", Crowd: true, Method: http.MethodGet, Path: "/v1/edges", Tag: tag, Summary: "List nodes to try",
		About: "Returns nodes that clients can fail over to, best first: this node's region, then by distance, then by load. Busy " +
			"nodes come last, and draining nodes are omitted. For a room that is restricted to regions, only nodes in those " +
			"regions are listed. To find the nearest node, use /v1/edges/regions.",
		Errors: []int{http.StatusNotFound, http.StatusServiceUnavailable},
		Edge:   api.Serve, Tokens: api.MediaTokens, Audit: api.NotAudited, Guard: api.AdmissionOnly,
	}, a.listEdges)
	a.registerRegionEdges()
	api.Register(a, api.Operation{
		ID: "listRegions", Method: http.MethodGet, Path: "/v1/regions", Tag: tag, Summary: "List the regions that a room can be restricted to",
		About: "Lists every region that has ever had a node with a region key. A room in a region without a live node becomes " +
			"available when a node returns.",
		Errors: []int{http.StatusForbidden, http.StatusServiceUnavailable},
		Edge:   api.Proxy, Tokens: api.NoTokens, Audit: api.NotAudited,
	}, a.listRegions)
	api.Register(a, api.Operation{
		ID: "ping", Method: http.MethodGet, Path: "/v1/ping", Tag: tag, Summary: "Ping the node", About: "Responds immediately, so that clients can measure the round-trip time.",
		Status: http.StatusNoContent,
		Edge:   api.Serve, Tokens: api.NoTokens, Audit: api.NotAudited,
	}, func(context.Context, *struct{}) (*pingAnswer, error) { return &pingAnswer{Timing: "*"}, nil })
	api.RegisterStream(a, api.Operation{
		ID: "getOpenAPI", Method: http.MethodGet, Path: "/v1/openapi.json", Tag: tag, Summary: "Get the OpenAPI document",
		About:     "OpenAPI 3.1.",
		Responses: map[int]api.Content{http.StatusOK: {Description: "The document.", Types: []string{documentType}, NoSchema: true}},
		Edge:      api.Proxy, Tokens: api.NoTokens, Audit: api.NotAudited,
	}, a.getOpenAPI)
}

func (a *routes) listEdges(ctx context.Context, in *edgesCall) (*api.BodyOf[ranking.EdgesBody], error) {
	if in.Room != "" {
		_, err := a.cfg.Control.Get(ctx, rotunda.RoomID(in.Room))
		if outside := new(control.Outside); errors.As(err, &outside) {
			return &api.BodyOf[ranking.EdgesBody]{Body: ranking.EdgesBody{Edges: a.ElsewhereIn(outside.Fence, 0, a.TargetsIn(rotunda.RoomID(in.Room)))}}, nil
		}
		if err != nil {
			return nil, err
		}
	}
	self, members := a.View()
	f, _ := a.cfg.Control.Fence(rotunda.RoomID(in.Room))
	candidates := ranking.Candidates(a.TargetsIn(rotunda.RoomID(in.Room)).Among(f.Within(members)))
	return &api.BodyOf[ranking.EdgesBody]{Body: ranking.EdgesBody{Edges: ranking.Entries(ranking.Rank(self, candidates))}}, nil
}

func (a *routes) listRegions(ctx context.Context, _ *struct{}) (*api.BodyOf[regionsBody], error) {
	regions, err := a.cfg.Control.Regions(ctx)
	if err != nil {
		return nil, err
	}
	self, members := a.View()
	out := regionsBody{Own: self.Region, Regions: []regionEntry{}}
	for _, r := range regions {
		e := regionEntry{Region: r}
		there := slices.DeleteFunc(slices.Clone(members), func(m rotunda.Member) bool { return m.Region != r || !ranking.Usable(m) })
		if cores := api.CoreNodes.Among(there); len(cores) > 0 { // clients create rooms there with their own token
			e.Nodes, e.URL = len(there), ranking.Rank(self, cores)[0].Addresses.HTTP
		}
		out.Regions = append(out.Regions, e)
	}
	return &api.BodyOf[regionsBody]{Body: out}, nil
}

// documentType is the media type of the OpenAPI document.
const documentType = "application/vnd.oai.openapi+json;version=3.1"

func (a *routes) getOpenAPI(context.Context, *struct{}) (api.Stream, error) {
	doc, err := a.OpenAPI()
	if err != nil {
		return nil, err
	}
	return func(w http.ResponseWriter, _ *http.Request) error {
		w.Header().Set("Content-Type", documentType)
		w.Header().Set("Cache-Control", "max-age=300")
		_, _ = w.Write(doc) // the client is gone, or gets it
		return nil
	}, nil
}
