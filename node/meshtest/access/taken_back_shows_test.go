package access_test

// showOf creates a show that the trial's host owns, with the marker as its name. It returns the show's ID, its path and an invitation.
func showOf(c *trial) (id, path, invitation string) {
	id = c.field(c.must(c.host, "POST /v1/shows", object("name", c.marker)), "user")
	path = "/v1/shows/" + id
	return id, path, object("key", c.field(c.must(c.host, "POST "+path+"/invitation", ""), "key"))
}

// showMember returns a show and a host on its team, who is a co-host of its private room. The probes are that user's ways in.
func showMember(c *trial) (id string, eve *person) {
	id, path, invitation := showOf(c)
	eve = c.user("eve")
	c.must(eve, "POST "+path+"/team", invitation)
	c.open(`"visibility":"private","show":"` + id + `"`)
	c.must(eve, "PUT ~/participants/"+eve.id+"/role", `{"role":"cohost"}`)
	c.must(eve, "PATCH ~/admission", object("key", invitationKey))
	c.can(eve, "GET "+path, "")
	c.can(eve, "GET ~", "")
	c.can(c.nobody, byLink, "")
	c.can(eve, "POST "+path+"/team", invitation)
	return id, eve
}

func showInvitation(c *trial) {
	id, path, invitation := showOf(c)
	c.can(c.user("eve"), "POST "+path+"/team", invitation).once = true
	c.takenBy(c.host, "", id)
}

func showCover(c *trial) (id, path string) {
	id, path, _ = showOf(c)
	c.can(c.nobody, "GET "+c.field(c.must(c.host, "PUT "+path+"/avatar", picture(), "Content-Type", "image/png"), "avatar"), "")
	return id, path
}

var showTakeBacks = []takeBack{
	{"DELETE /v1/shows/{show}/team/{user}", "member", func(c *trial) {
		id, eve := showMember(c)
		c.takenBy(c.host, "", id, eve.id)
	}},
	{"PUT /v1/shows/{show}/team/{user}", "owner", func(c *trial) {
		id, path, invitation := showOf(c)
		eve := c.user("eve")
		c.must(eve, "POST "+path+"/team", invitation)
		c.must(c.host, "PUT "+path+"/team/"+eve.id, `{"role":"owner"}`)
		c.can(eve, "PATCH "+path, `{}`)
		c.takenBy(c.host, `{"role":"host"}`, id, eve.id)
	}},
	{"DELETE /v1/shows/{show}/invitation", "invitation", showInvitation},
	{"POST /v1/shows/{show}/invitation", "replaced invitation", showInvitation},
	{"PATCH /v1/shows/{show}", "name", func(c *trial) {
		id, _, _ := showOf(c)
		c.sees(c.nobody, "GET /v1/hosts/"+id, c.marker)
		c.takenBy(c.host, `{"name":"Tides"}`, id)
	}},
	{"DELETE /v1/shows/{show}", "show", func(c *trial) {
		id, path := showCover(c)
		c.can(c.host, "GET "+path, "")
		c.can(c.nobody, "GET /v1/hosts/"+id, "")
		c.sees(c.nobody, "GET /v1/people?user="+id, c.marker)
		c.takenBy(c.host, "", id)
	}},
	{"DELETE /v1/shows/{show}/avatar", "cover", func(c *trial) {
		id, _ := showCover(c)
		c.takenBy(c.host, "", id)
	}},
	{"PUT /v1/shows/{show}/avatar", "replaced cover", func(c *trial) {
		_, path := showCover(c)
		c.take = func() { c.must(c.host, "PUT "+path+"/avatar", picture(), "Content-Type", "image/png") }
	}},
	{"POST /v1/shows/{show}/move", "a person's room", func(c *trial) {
		id, _, _ := showOf(c)
		c.open()
		c.sees(c.nobody, "GET ~", `"host":"`+c.host.id+`","since"`) // the owner of the series
		c.takenBy(c.host, `{}`, id)
	}},
	{"DELETE /v1/profile/redirect", "redirect", func(c *trial) {
		_, path, _ := showOf(c)
		c.must(c.host, "POST "+path+"/move", `{"page":true}`)
		c.sees(c.nobody, "GET /v1/hosts/"+c.host.id, c.marker)
		c.takenBy(c.host, "")
	}},
}
