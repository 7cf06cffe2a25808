package routes

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"time"

	"rotunda"
	"rotunda/control/api"
	"rotunda/control/auth/token"
	"rotunda/control/avatar"
	"rotunda/control/people"
	"rotunda/control/room"
)

// idsMax is how many people one call tells of.
const idsMax = 100

type (
	// Person is exported for the document, which leaves out what it embeds otherwise.
	Person struct {
		User   rotunda.UserID `json:"user" example:"g_7h2k9m4p" doc:"The user ID."`
		Name   string         `json:"name,omitempty" example:"Ada" doc:"The display name, if the user has set one. Otherwise the name in their token applies."`
		Bio    string         `json:"bio,omitempty" example:"Walks along shores." doc:"The user's one-line bio."`
		Avatar string         `json:"avatar,omitempty" format:"uri-reference" example:"/v1/avatars/9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08" doc:"The user's avatar, available from any node. Omitted if there is none."`
	}
	peopleCall struct {
		Users []string `query:"user,explode" maxItems:"100" example:"[\"g_7h2k9m4p\"]" doc:"The user IDs to look up. Repeat the parameter for each user."`
	}
	peopleBody struct {
		People []Person `json:"people" nullable:"false" doc:"The profiles in request order. Users without a profile are omitted."`
	}
	meBody struct {
		Person
		Hidden  bool      `json:"hidden" example:"false" doc:"Whether the user is hidden from rosters while listening. Users on stage are always visible."`
		Expires time.Time `json:"expires" example:"2026-11-24T00:00:00Z" doc:"When the token expires."`
		PodcastSettings
	}
	// PodcastSettings is the part of a profile that only its podcast feed shows.
	PodcastSettings struct {
		PodcastEmail    string `json:"podcastEmail,omitempty" example:"ada@example.org" doc:"The address in the user's podcast feed, if they have set one."`
		PodcastCategory string `json:"podcastCategory" example:"Society & Culture" doc:"The category of the user's podcast feed."`
		PodcastExplicit bool   `json:"podcastExplicit" example:"false" doc:"Whether the feed is marked as explicit."`
		PodcastRedirect string `json:"podcastRedirect,omitempty" example:"https://example.org/feed.xml" doc:"The URL to which the feed redirects, if any."`
	}
	profileBody struct {
		Name   *string `json:"name,omitempty" maxLength:"256" example:"Ada" doc:"At most 64 characters. Invisible characters are removed. If empty, the name in the token applies."`
		Bio    *string `json:"bio,omitempty" maxLength:"1120" example:"Walks along shores." doc:"A single line of at most 280 characters."`
		Hidden *bool   `json:"hidden,omitempty" example:"false" doc:"Whether to hide the user from rosters while listening."`

		PodcastEmail *string `json:"podcastEmail,omitempty" maxLength:"512" example:"ada@example.org" doc:"Public in the user's podcast feed. Empty removes it."`

		PodcastCategory *string `json:"podcastCategory,omitempty" maxLength:"64" example:"Science" doc:"A top-level category of Apple Podcasts, or empty."`
		PodcastExplicit *bool   `json:"podcastExplicit,omitempty" example:"false" doc:"Whether the podcast feed is marked as explicit."`
		PodcastRedirect *string `json:"podcastRedirect,omitempty" maxLength:"2048" example:"https://example.org/feed.xml" doc:"The feed's new URL, or empty."`
	}
	pictureCall struct {
		RawBody []byte `contentType:"image/*" doc:"PNG, JPEG, GIF or WebP."`
	}
	avatarCall struct {
		Hash        string `path:"hash" maxLength:"128" example:"9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08" doc:"The SHA-256 hash of the image."`
		Here        bool   `query:"here" example:"false" doc:"Return the avatar only if this node stores it. Used between nodes."`
		IfNoneMatch string `header:"If-None-Match" doc:"Avatars are immutable, so any value results in a 304 response."`
	}
)

func (a *routes) registerProfiles() {
	const tag, me = "Profiles", "/v1/profile"
	api.Register(a, api.Operation{
		ID: "listPeople", Crowd: true, Method: http.MethodGet, Path: "/v1/people", Tag: tag, Summary: "Get user profiles",
		About: "Returns the names, avatars and bios of up to 100 users.",
		Edge:  api.Proxy, Tokens: api.NoTokens, Audit: api.NotAudited,
	}, a.listPeople)
	api.Register(a, api.Operation{
		ID: "getProfile", Method: http.MethodGet, Path: me, Tag: tag, Summary: "Get your profile",
		About: "Returns the identity in the token and the public profile.", NeedsToken: true, Errors: []int{http.StatusForbidden, http.StatusServiceUnavailable},
		Edge: api.Proxy, Tokens: api.UserTokens, Audit: api.NotAudited,
	}, func(ctx context.Context, _ *struct{}) (*api.BodyOf[meBody], error) {
		if err := a.cfg.People.Load(ctx, api.ClaimsOf(ctx).User); err != nil {
			return nil, err
		}
		return a.me(api.ClaimsOf(ctx)), nil
	})
	api.Register(a, api.Operation{
		ID: "editProfile", Method: http.MethodPatch, Path: me, Tag: tag, Summary: "Update your profile",
		About:      "Omitted fields are unchanged. A guest's profile is deleted 180 days after their last visit, unless they have a recovery key or a kept replay.",
		NeedsToken: true, Errors: api.WriteErrors,
		Edge: api.Proxy, Tokens: api.UserTokens, Audit: api.NotAudited,
	}, a.patchProfile)
	api.Register(a, api.Operation{
		ID: "forgetProfile", Storage: api.Personal, Method: http.MethodDelete, Path: me, Tag: tag, Summary: "Delete yourself",
		About: "Deletes your profile, recovery key, follows and push subscriptions, your name in all rooms and your audio in all recordings, on all " +
			"nodes within a minute. Also revokes your tokens, unpublishes your replays and cancels your scheduled rooms.",
		NeedsToken: true, Status: http.StatusNoContent, Errors: api.WriteErrors,
		Edge: api.Proxy, Tokens: api.UserTokens, Audit: api.NotAudited,
	}, func(ctx context.Context, _ *struct{}) (*api.EmptyResponse, error) {
		who := api.ClaimsOf(ctx).User
		return &api.EmptyResponse{}, a.DeleteUser(ctx, who, who)
	})
	api.Register(a, api.Operation{
		ID: "setAvatar", Method: http.MethodPut, Path: me + "/avatar", Tag: tag, Summary: "Upload your avatar",
		About: "Accepts an image of at most 2 MiB and 4 megapixels. It is cropped to a centered square and re-encoded to at most 64 " +
			"KiB. Metadata is discarded. A large image that is unusually slow to decode, such as a JPEG with many scans, is refused.",
		NeedsToken: true, Rate: a.limits.Pictures, BodyMax: avatar.UploadMax, Errors: api.WriteErrors,
		Edge: api.Proxy, Tokens: api.UserTokens, Audit: api.NotAudited,
	}, a.setAvatar)
	api.Register(a, api.Operation{
		ID: "removeAvatar", Method: http.MethodDelete, Path: me + "/avatar", Tag: tag, Summary: "Delete your avatar", NeedsToken: true, Errors: api.WriteErrors,
		Edge: api.Proxy, Tokens: api.UserTokens, Audit: api.NotAudited,
	}, func(ctx context.Context, _ *struct{}) (*api.BodyOf[meBody], error) {
		return a.editProfile(ctx, func(p *people.Profile) { p.Avatar, p.Origin = "", "" })
	})
	api.Register(a, api.Operation{
		ID: "signOut", Storage: api.Personal, Method: http.MethodPost, Path: me + "/sign-out", Tag: tag, Summary: "Sign out everywhere",
		About:      "Revokes every token issued to the caller so far, on all nodes. This includes a guest's refresh and transfer tokens, but not their recovery key.",
		NeedsToken: true, Status: http.StatusNoContent, Errors: api.WriteErrors,
		Edge: api.Proxy, Tokens: api.UserTokens, Audit: api.NotAudited,
	}, func(ctx context.Context, _ *struct{}) (*api.EmptyResponse, error) {
		who := api.ClaimsOf(ctx).User
		return &api.EmptyResponse{}, a.cfg.People.SignOut(ctx, who, who)
	})
	api.RegisterStream(a, api.Operation{
		ID: "getAvatar", IgnoresUnknownQuery: true, Method: http.MethodGet, Path: "/v1/avatars/{hash}", Tag: tag, Summary: "Get an avatar",
		About: "Returns a square PNG or JPEG image at most 256 pixels wide. Only avatars that a profile uses are served. The node " +
			"fetches the image from a peer if necessary.",
		Errors:    []int{http.StatusNotFound, http.StatusNotModified, http.StatusServiceUnavailable},
		Responses: map[int]api.Content{http.StatusOK: {Description: "The picture.", Types: []string{"image/png", "image/jpeg"}, NoSchema: true}},
		Edge:      api.Proxy, Tokens: api.NoTokens, Audit: api.NotAudited,
	}, a.getAvatar)
}

// assign is an assignment where there is something to assign.
func assign[T any](to *T, from *T) {
	if from != nil {
		*to = *from
	}
}

// personOf is what everybody may know of a person.
func personOf(u rotunda.UserID, p people.Profile) Person {
	return Person{User: u, Name: p.Name, Bio: p.Bio, Avatar: avatar.Path(p.Avatar)}
}

func podcastOf(p people.Profile) PodcastSettings {
	return PodcastSettings{PodcastEmail: p.PodcastEmail, PodcastCategory: p.Category(), PodcastExplicit: p.PodcastExplicit, PodcastRedirect: p.PodcastRedirect}
}

func (a *routes) listPeople(ctx context.Context, in *peopleCall) (*api.BodyOf[peopleBody], error) {
	var users []rotunda.UserID
	for _, u := range in.Users[:min(len(in.Users), idsMax)] {
		if rotunda.UserID(u).Valid() == nil {
			users = append(users, rotunda.UserID(u))
		}
	}
	_ = a.cfg.People.Load(ctx, users...) // while the log is unavailable, only the cached profiles are listed
	out := &api.BodyOf[peopleBody]{Body: peopleBody{People: []Person{}}}
	for _, u := range users {
		if p, ok := a.cfg.People.Profile(u); ok {
			out.Body.People = append(out.Body.People, personOf(u, p))
		}
	}
	return out, nil
}

func (a *routes) me(c token.Claims) *api.BodyOf[meBody] {
	p, _ := a.cfg.People.Profile(c.User)
	out := &api.BodyOf[meBody]{Body: meBody{Person: personOf(c.User, p), Hidden: p.Hidden, Expires: c.Expires, PodcastSettings: podcastOf(p)}}
	out.Body.Name = cmp.Or(out.Body.Name, c.Name)
	return out
}

func (b profileBody) apply(p *people.Profile) {
	assign(&p.Name, b.Name)
	assign(&p.Bio, b.Bio)
	assign(&p.Hidden, b.Hidden)
	assign(&p.PodcastEmail, b.PodcastEmail)
	assign(&p.PodcastCategory, b.PodcastCategory)
	assign(&p.PodcastExplicit, b.PodcastExplicit)
	assign(&p.PodcastRedirect, b.PodcastRedirect)
}

func (a *routes) patchProfile(ctx context.Context, in *api.BodyOf[profileBody]) (*api.BodyOf[meBody], error) {
	if to := in.Body.PodcastRedirect; to != nil && *to != "" && rotunda.CapabilityFeedRedirect.LackedBy(a.cfg.Mesh.Members()) {
		return nil, errNoRedirects
	}
	me, err := a.editProfile(ctx, in.Body.apply)
	if err == nil && in.Body.Name != nil {
		a.renameHost(ctx, me.Body.User, me.Body.Name)
	}
	return me, err
}

// renameHost gives a user's scheduled rooms their new name. A failure is only logged, because a room also gets the name when its host starts it.
func (a *routes) renameHost(ctx context.Context, user rotunda.UserID, name string) {
	for _, e := range a.cfg.Control.Directory.RoomsWith(user) {
		if e.State != room.Scheduled || e.Host != user || e.HostName == name {
			continue
		}
		if _, err := a.cfg.Control.Do(ctx, e.ID, room.Actor{User: user, Name: name}, room.Edit{}); err != nil {
			a.cfg.Logger.Warn("cannot update the host's name in a scheduled room", "room", e.ID, "error", err)
		}
	}
}

func (a *routes) editProfile(ctx context.Context, edit func(*people.Profile)) (*api.BodyOf[meBody], error) {
	c := api.ClaimsOf(ctx)
	if _, err := a.cfg.People.EditProfile(ctx, c.User, a.profileEnd(c.User), edit); err != nil {
		return nil, err
	}
	return a.me(c), nil
}

// profileEnd returns when a profile that is used now expires. Only guests' profiles expire.
func (a *routes) profileEnd(user rotunda.UserID) time.Time {
	if api.IsGuest(user) {
		return a.cfg.Now().Add(browserLife)
	}
	return time.Time{}
}

func (a *routes) setAvatar(ctx context.Context, in *pictureCall) (*api.BodyOf[meBody], error) {
	c := api.ClaimsOf(ctx)
	if err := a.setPicture(ctx, c.User, c.User, in.RawBody); err != nil {
		return nil, err
	}
	return a.me(c), nil
}

// setPicture makes an upload of the user by the picture of a profile.
func (a *routes) setPicture(ctx context.Context, by, profile rotunda.UserID, upload []byte) error {
	if a.cfg.Pictures == nil {
		return errPictures
	}
	h, err := a.cfg.Pictures.Add(ctx, upload, "user "+string(by), "address "+api.AddressOf(ctx))
	if err != nil {
		return err
	}
	_, err = a.cfg.People.EditProfile(ctx, profile, a.profileEnd(profile), func(p *people.Profile) { p.Avatar, p.Origin = h, a.cfg.Self.ID })
	return err
}

func (a *routes) getAvatar(ctx context.Context, in *avatarCall) (api.Stream, error) {
	if a.cfg.Pictures == nil {
		return nil, fmt.Errorf("picture: %w", avatar.ErrUnknown)
	}
	h := avatar.Hash(in.Hash)
	var picture []byte
	var err error
	if in.Here {
		picture, err = a.cfg.Pictures.Here(h)
	} else {
		picture, err = a.cfg.Pictures.Get(ctx, h)
	}
	if err != nil {
		return nil, err
	}
	return func(w http.ResponseWriter, _ *http.Request) error {
		w.Header().Set("Cache-Control", "public, max-age=3600") // caches must drop a picture that was removed
		w.Header().Set("ETag", `"`+in.Hash+`"`)
		if in.IfNoneMatch != "" {
			w.WriteHeader(http.StatusNotModified)
			return nil
		}
		w.Header().Set("Content-Type", avatar.MediaType(picture))
		_, _ = w.Write(picture) // the client is gone, or gets it
		return nil
	}, nil
}
