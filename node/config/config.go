// Package config defines, loads and validates the configuration of a node.
//
// The Config type is the source of docs/reference/config.md (make reference). Each field's comment gives its key,
// meaning and default. Its tags give the flag's help text, an example, whether a reload applies it, and whether it
// names a file.
//
// A flag (--http-listen) overrides the environment (ROTUNDA_HTTP_LISTEN), which overrides the file (listen under
// http). Secrets are always given as file paths. Load reports all problems at once, and a Config that it returns is
// ready to run. A Config is not safe for concurrent modification.
package config

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"rotunda"
)

// Config is the configuration of a node. The zero value of a field selects its documented default. Relative paths
// are resolved against the directory of the configuration file.
type Config struct {
	// ID (id) is the node's permanent name in the mesh, made of a–z, 0–9 and '-'. It must match the node's certificate.
	// Required.
	ID rotunda.NodeID `yaml:"id" help:"unique name of this node in the mesh" example:"fra-1"`
	// Region (region) is the region in which the node runs, for example "eu-west". It must match the node's certificate.
	// Required.
	Region rotunda.Region `yaml:"region" help:"region of this node, for example eu-west" example:"eu-central"`
	// Host (host) is the host name or IP address at which browsers and other nodes reach this node. It provides the
	// defaults of http.url, media.advertise, cascade.advertise and gossip.advertise. Required unless those are set or
	// their listen addresses include an IP address.
	Host string `yaml:"host" help:"host name or IP address of this node" example:"192.0.2.7"`
	// Data (data) is the directory for the node's data, such as the control log and recordings. Default:
	// "/var/lib/rotunda".
	Data string `yaml:"data" help:"data directory" example:"/var/lib/rotunda"`

	HTTP      HTTP      `yaml:"http"`
	ACME      ACME      `yaml:"acme"`
	Media     Media     `yaml:"media"`
	Cascade   Cascade   `yaml:"cascade"`
	Gossip    Gossip    `yaml:"gossip"`
	Log       Log       `yaml:"log"`
	Admin     Admin     `yaml:"admin"`
	TLS       TLS       `yaml:"tls"`
	Tokens    Tokens    `yaml:"tokens"`
	OIDC      OIDC      `yaml:"oidc"`
	TURN      TURN      `yaml:"turn"`
	Limits    Limits    `yaml:"limits"`
	Rooms     Rooms     `yaml:"rooms"`
	Recording Recording `yaml:"recording"`
	GeoIP     GeoIP     `yaml:"geoip"`
	Branding  Branding  `yaml:"branding"`
	Autoscale Autoscale `yaml:"autoscale"`
	Backup    Backup    `yaml:"backup"`
	Push      Push      `yaml:"push"`
	Captions  Captions  `yaml:"captions"`
	Playback  Playback  `yaml:"playback"`
	Reports   Reports   `yaml:"reports"`

	Translation Translation `yaml:"translation"`

	// Webhooks (webhooks) are the endpoints that receive room events in the Standard Webhooks format. Each has a url and
	// secret_files, with one secret per file. Messages carry one signature per secret, so that you can rotate secrets.
	// The optional events list filters by event type. Private addresses are refused unless the optional networks list
	// includes them. A user name and password in the url are sent as basic authentication, and headers_file names a file
	// of extra headers. The key proxy is a proxy's URL or "direct", and defaults to HTTPS_PROXY. The key ca names a file
	// of certificate authorities to trust instead of the system's. Events of a room that is restricted to regions go only
	// to endpoints configured on a node in those regions. With the key format (discord, slack or mastodon), an endpoint
	// receives announcements of public rooms instead. Its events are then live (the default), scheduled and replay, and only
	// mastodon has a secret file, with the access token. Default: none.
	Webhooks []Webhook `yaml:"webhooks" help:"webhook endpoints: [{url: https://…, secret_files: [FILE]}, …]" example:"[{url: 'https://example.org/hooks', secret_files: [/etc/rotunda/webhook.secret]}]" reload:"true" file:"secret"`

	// WAN (wan) is a one-way delay, at most 2s, added to traffic from this node to each region. It simulates a global
	// mesh on one machine; `rotunda up --wan` sets it. Default: no delay.
	WAN map[rotunda.Region]time.Duration `yaml:"wan" help:"simulated one-way delay per region, for demos: {eu-west: 38ms}" example:"{us-east: 38ms}"`
	// LogLevel (log_level) is the minimum level of log messages: debug, info, warn or error. Default: "info".
	LogLevel string `yaml:"log_level" help:"log level: debug, info, warn or error" example:"debug" reload:"true"`
	// LogFormat (log_format) is the format of log messages: text, json or auto. The value auto selects text on a
	// terminal and JSON elsewhere. Default: "auto".
	LogFormat string `yaml:"log_format" help:"log format: text, json or auto" example:"json"`
}

// Media configures WebRTC, which uses a single port.
type Media struct {
	// Listen (media.listen) is the UDP and TCP address for WebRTC media. It may use the same port as http.listen.
	// Default: ":8081".
	Listen string `yaml:"listen" help:"UDP and TCP address for WebRTC media" example:"192.0.2.7:8081"`
	// Advertise (media.advertise) are the IP addresses, with optional ports, to which clients send media. Default: the
	// addresses that host resolves to, or the one in media.listen, plus the machine's current addresses.
	Advertise []string `yaml:"advertise" help:"IP addresses to which clients send media" example:"[192.0.2.7]"`
	// ProxyProtocol (media.proxy_protocol) is like http.proxy_protocol, for TCP connections to media.listen. If both
	// listeners share a port, only http.proxy_protocol applies. Default: none.
	ProxyProtocol []string `yaml:"proxy_protocol" help:"load balancers that send the PROXY protocol to the media port" example:"[10.0.1.0/24]"`
}

// Cascade configures the QUIC links that carry audio between nodes.
type Cascade struct {
	// Listen (cascade.listen) is the UDP address for links from other nodes. Default: ":7443".
	Listen string `yaml:"listen" help:"UDP address for QUIC links between nodes" example:"192.0.2.7:7443"`
	// Advertise (cascade.advertise) is the address at which other nodes reach cascade.listen. Default: derived from host
	// and cascade.listen.
	Advertise string `yaml:"advertise" help:"host:port at which other nodes reach cascade.listen" example:"fra-1.example.org:7443"`
	// Hitless (cascade.hitless) is the redundancy mode: program or off. With program, the node receives each room's
	// program, and the speakers' streams that it mixes, over two paths that share only their source. That costs a second
	// copy, and no audio is lost when a node on one path fails. With off, a failed path is replaced and the missed audio
	// is resent late. A room can override the mode (hitless in POST /v1/rooms). Use the same value on all nodes.
	// Default: "program".
	Hitless string `yaml:"hitless" help:"redundancy of audio between nodes: program (two paths) or off (one path)" example:"off"`
}

// Gossip configures how nodes discover each other and detect failures.
type Gossip struct {
	// Listen (gossip.listen) is the UDP and TCP address for gossip. Default: ":7946".
	Listen string `yaml:"listen" help:"UDP and TCP address for gossip" example:"192.0.2.7:7946"`
	// Advertise (gossip.advertise) is the IP address and port at which other nodes reach gossip.listen. Default: derived
	// from host and gossip.listen.
	Advertise string `yaml:"advertise" help:"host:port at which other nodes reach gossip.listen" example:"192.0.2.7:7946"`
	// KeyFile (gossip.key_file) is the file with the gossip encryption keys: one per line, each 32 random bytes in
	// base64. The first key encrypts and all keys decrypt. Create it with `rotunda keygen gossip`. Required.
	KeyFile string `yaml:"key_file" help:"file with the gossip encryption keys" example:"/etc/rotunda/gossip.key" reload:"true" file:"secret"`
	// Label (gossip.label) is the name of the mesh, 1 to 64 characters. Nodes with different labels never join each
	// other. Required.
	Label string `yaml:"label" help:"name of the mesh; must be the same on all nodes" example:"example"`
	// Seeds (gossip.seeds) are the gossip addresses (host:port) of some existing nodes, through which this node
	// discovers the rest. Default: none; this node starts a new mesh.
	Seeds []string `yaml:"seeds" help:"host:port of existing nodes to join" example:"[198.51.100.8:7946]" reload:"true"`
}

// Log configures the control log, which stores the events of every room.
type Log struct {
	// Control (log.control) are the control nodes, which replicate the log. List one, three, five or seven, and use the
	// same list on every node. A listed node with an empty data directory copies the log from the others, or creates it
	// with them. Default: none; unless log.endpoints is set, the node keeps a private log in its data directory and
	// opens no port for it.
	Control []ControlNode `yaml:"control" help:"control nodes: [{id: a, peer: 'host:2380', client: 'host:2379'}, …]" example:"[{id: fra-1, client: '192.0.2.7:2379'}]"`
	// Grow (log.grow) lets core nodes become control nodes by themselves: the log has one member until three core nodes are running,
	// and then up to log.voters. The node stores the current list in its data directory, and log.control only names the members to ask first.
	// Use the same value on all core nodes. Default: false; `rotunda node --domain` sets it.
	Grow bool `yaml:"grow" help:"replicate the log on three core nodes as soon as there are three" example:"true"`
	// Voters (log.voters) is the number of control nodes to which log.grow extends the log: 3, 5 or 7. They tolerate one, two or three
	// failures. The log grows by two whenever two more core nodes are running, and shrinks if you set a lower value. Use the same value on
	// all core nodes. Default: 3.
	Voters int `yaml:"voters" help:"number of control nodes with log.grow: 3, 5 or 7" example:"5" reload:"true"`
	// Join (log.join) declares that the log already exists. A control node with an empty data directory then waits for
	// the others indefinitely and never creates a new log. Default: false.
	Join bool `yaml:"join" help:"never create a new log; wait for the other control nodes" example:"true"`
	// Endpoints (log.endpoints) are the addresses of an external etcd cluster, version 3.4 or later: host:port,
	// `https://host:port`, or `http://host:port` for plaintext. Without a scheme, the node uses TLS if log.ca or log.user
	// is set or the server supports it. This cannot be combined with log.control. Default: none.
	Endpoints []string `yaml:"endpoints" help:"addresses of an external etcd cluster" example:"['etcd-1.example.org:2379']"`
	// CA (log.ca) are the PEM CA certificates that verify the external etcd. Default: tls.ca.
	CA string `yaml:"ca" help:"PEM CA certificates of the external etcd" example:"/etc/rotunda/etcd-ca.crt" file:"public"`
	// Cert (log.cert) is the PEM client certificate for the external etcd, if it requires one. Default: tls.cert.
	Cert string `yaml:"cert" help:"PEM client certificate for the external etcd" example:"/etc/rotunda/etcd-client.crt" file:"public"`
	// Key (log.key) is the PEM private key for log.cert. Default: tls.key.
	Key string `yaml:"key" help:"PEM private key file for the external etcd" example:"/etc/rotunda/etcd-client.key" file:"secret"`
	// User (log.user) is the user name for an external etcd that has authentication enabled. The user needs read and
	// write permission on the prefix /rotunda/. Default: none.
	User string `yaml:"user" help:"user name for the external etcd" example:"rotunda"`
	// PasswordFile (log.password_file) is the file with the password of log.user. It is read again for each login.
	// Required if log.user is set.
	PasswordFile string `yaml:"password_file" help:"file with the password for the external etcd" example:"/etc/rotunda/etcd.password" file:"secret"`
	// QuotaMiB (log.quota_mib) is the external etcd's --quota-backend-bytes, in MiB. It applies only to versions before
	// 3.6, which do not report it. Default: 2048, or 8192 if the database is already larger.
	QuotaMiB int `yaml:"quota_mib" help:"quota of an external etcd before version 3.6, in MiB" example:"8192"`
	// ListenPeer (log.listen_peer) is the TCP address on which a control node accepts the other control nodes. A sole
	// control node opens this port only if the key is set. Default: ":2380".
	ListenPeer string `yaml:"listen_peer" help:"TCP address for replication between control nodes" example:"192.0.2.7:2380"`
	// ListenClient (log.listen_client) is the TCP address on which a control node serves the log to the other nodes.
	// Default: ":2379".
	ListenClient string `yaml:"listen_client" help:"TCP address on which a control node serves the log" example:"192.0.2.7:2379"`
}

// TLS configures mutual TLS between nodes. `rotunda certs` creates the files.
type TLS struct {
	// CA (tls.ca) are the PEM certificates of the mesh's CAs. A node is trusted if any of them signed its certificate. A
	// replicated control log picks up new CAs only after a restart, or in `rotunda rotate ca`. Required.
	CA string `yaml:"ca" help:"PEM CA certificates of the mesh" example:"/etc/rotunda/ca.crt" reload:"true" file:"public" own:"true"`
	// Cert (tls.cert) is the node's PEM certificate, which contains its ID and region. Required.
	Cert string `yaml:"cert" help:"PEM certificate of this node" example:"/etc/rotunda/fra-1.crt" reload:"true" file:"public" own:"true"`
	// Key (tls.key) is the PEM private key for tls.cert. Required.
	Key string `yaml:"key" help:"PEM private key file of this node" example:"/etc/rotunda/fra-1.key" reload:"true" file:"secret" own:"true"`
	// Region (tls.region) is the key of the node's region. Without it, the node cannot create rooms that are restricted
	// to regions, and redirects requests for such rooms to other nodes. Default: none.
	Region string `yaml:"region" help:"PEM key file of the node's region, for rooms restricted to regions" example:"/etc/rotunda/fra-1.region" file:"secret" own:"true"`
	// CAKey (tls.ca_key) is the private key of a CA in tls.ca. With it, the node renews its own certificate and those of other nodes,
	// and admits invited nodes at autoscale.listen. Default: none; the key stays offline.
	CAKey string `yaml:"ca_key" help:"PEM private key file of the CA, for renewals and invitations" example:"/etc/rotunda/ca.key" file:"secret" own:"true"`
	// CertLife (tls.cert_life) is the validity period of the certificates that this node issues to permanent nodes. They are renewed
	// after half of it. Default: a year.
	CertLife time.Duration `yaml:"cert_life" help:"validity period of renewed certificates" example:"2160h" reload:"true"`
	// RenewAt (tls.renew_at) are the addresses (host:port) of nodes with tls.ca_key. The node also tries the control nodes, the seeds
	// and the running core nodes, on the port of autoscale.listen. Default: none.
	RenewAt []string `yaml:"renew_at" help:"host:port of nodes that renew this node's certificate" example:"['192.0.2.7:7444']" reload:"true"`
}

// Tokens configures how clients authenticate.
type Tokens struct {
	// SigningKey (tokens.signing_key) is an Ed25519 private key in PEM (PKCS #8) format. The node signs guest and
	// sign-in tokens with it, and accepts all tokens that it signed. Create it with `rotunda keygen token`. Required if
	// tokens.guests or oidc.issuer is set.
	SigningKey string `yaml:"signing_key" help:"Ed25519 private key file that signs guest and sign-in tokens" example:"/etc/rotunda/token.key" reload:"true" file:"secret"`
	// Verify (tokens.verify) are files with Ed25519 public keys in PEM (PKIX) format. The node accepts tokens signed
	// with any of these keys. Set at least one if there is no tokens.signing_key. Default: none.
	Verify []string `yaml:"verify" help:"Ed25519 public key files whose tokens are accepted" example:"[/etc/rotunda/backend.pub]" reload:"true" file:"public"`
	// Guests (tokens.guests) allows anyone to get a guest token by entering a name. Default: false.
	Guests bool `yaml:"guests" help:"allow anyone to join as a guest" example:"true"`
	// CreateRooms (tokens.create_rooms) controls who may create rooms. With `backend`, any token that your backend or `rotunda token` has signed
	// is enough, but guests and OIDC accounts may not. With `scope`, the token needs the scope room:create, which `rotunda token --create-rooms`
	// grants. `accounts` is like `scope`, and gives that scope to OIDC accounts. With `everyone`, guests may create rooms too. Use the same
	// value on all nodes. Default: "backend"; `rotunda node --domain` sets `scope`.
	CreateRooms string `yaml:"create_rooms" help:"who may create rooms: backend, scope (room:create), accounts or everyone" example:"scope"`
}

// TURN configures external TURN servers, such as coturn with use-auth-secret. The node sends them in Link headers
// (RFC 9725 §4.6) to clients that open a media session with a token. A node that terminates TLS has an embedded
// relay and needs none of these settings.
type TURN struct {
	// URLs (turn.urls) are the URLs of the TURN servers (RFC 7065). Default: none.
	URLs []string `yaml:"urls" help:"URLs of external TURN servers" example:"['turns:turn.example.org:443?transport=tcp']"`
	// SecretFile (turn.secret_file) is the file with the secret shared with the TURN server (static-auth-secret in
	// coturn). Each user gets their own password, valid for 12 hours. Required if turn.urls is set and turn.username is
	// not.
	SecretFile string `yaml:"secret_file" help:"file with the secret shared with the TURN server" example:"/etc/rotunda/turn.secret" file:"secret"`
	// Username (turn.username) is a static user name for all clients. Use it with turn.password_file instead of
	// turn.secret_file. Default: none.
	Username string `yaml:"username" help:"static TURN user name for all clients" example:"rotunda"`
	// PasswordFile (turn.password_file) is the file with the password for turn.username. Every client that opens a media
	// session receives this password. Default: none.
	PasswordFile string `yaml:"password_file" help:"file with the static TURN password" example:"/etc/rotunda/turn.password" file:"secret"`
}

// Limits sets capacity and rate limits. An address is one IPv4 address or one IPv6 /64 network. A campus or a mobile
// carrier can have thousands of users behind one address, so the per-address limits only stop floods, and the
// per-user limits are lower. Lowering a limit does not disconnect existing clients.
type Limits struct {
	// Listeners (limits.listeners) is the maximum number of WebRTC listeners on this node. The node admits fewer if it
	// measures that its cores cannot serve that many; rotunda_listeners_limit reports the effective limit.
	// Further listeners go to another node or wait in line, but up to 256 of those who run a show are still admitted. Default: 20000.
	Listeners int `yaml:"listeners" help:"maximum WebRTC listeners on this node" example:"5000" reload:"true"`
	// Speakers (limits.speakers) is the maximum number of speakers on this node. Default: 4000.
	Speakers int `yaml:"speakers" help:"maximum speakers on this node" example:"500" reload:"true"`
	// BandwidthMbps (limits.bandwidth_mbps) limits the traffic to WebRTC clients, in Mbit/s with all headers. Near it, the node sends
	// fewer packets and then a lower bitrate. With 0, the node finds its uplink's capacity from packet loss. Default: 0.
	BandwidthMbps int `yaml:"bandwidth_mbps" help:"maximum traffic to WebRTC clients, in Mbit/s" example:"800" reload:"true"`
	// Players (limits.players) is the maximum number of listeners to the HTTP stream (listen.opus) and audio sockets on
	// this node, together. Further listeners go to another node or wait in line, with the same reserve. The node also sends HLS segments to at
	// most this many players or caches. Default: 20000.
	Players int `yaml:"players" help:"maximum HTTP stream listeners and audio sockets on this node" example:"200" reload:"true"`
	// TranscodedSockets (limits.transcoded_sockets) is the maximum number of audio sockets on this node that need a codec:
	// those that receive or send PCM or μ-law, and those that both speak and receive the mix. Default: 50.
	TranscodedSockets int `yaml:"transcoded_sockets" help:"maximum audio sockets on this node that need a codec" example:"400" reload:"true"`
	// Streams (limits.streams) is the maximum number of open event feeds on this node. Each open page uses about one, also
	// while it waits in line. Up to 1024 more are reserved for those who run a show. Default: 32768.
	Streams int `yaml:"streams" help:"maximum open event feeds on this node" example:"5000" reload:"true"`
	// AddressStreams (limits.address_streams) is the maximum number of open event feeds per address. Default: 8192.
	AddressStreams int `yaml:"address_streams" help:"maximum open event feeds per address" example:"2000" reload:"true"`
	// UserStreams (limits.user_streams) is the maximum number of open event feeds per user. Raise it for programs that
	// follow many rooms. It also limits how many HLS listeners of a room are counted at one address.
	// If it is unset and limits.address_streams is set above 256, that value applies. Default: 256.
	UserStreams int `yaml:"user_streams" help:"maximum open event feeds per user" example:"1000" reload:"true"`
	// Sessions (limits.sessions) is the rate limit per address for opening, changing and ending media sessions. Default:
	// 500/s burst 5000.
	Sessions Rate `yaml:"sessions" help:"rate limit per address for media session requests" example:"50/s burst 500" reload:"true"`
	// Reads (limits.reads) is the rate limit per address for API reads. Default: 2000/s burst 40000.
	Reads Rate `yaml:"reads" help:"rate limit per address for API reads" example:"50/s burst 500" reload:"true"`
	// Commands (limits.commands) is the rate limit per address for API writes. Default: 1000/s burst 20000.
	Commands Rate `yaml:"commands" help:"rate limit per address for API writes" example:"20/s burst 100" reload:"true"`
	// UserCommands (limits.user_commands) is the rate limit per user for API writes. Default: 20/s burst 100.
	UserCommands Rate `yaml:"user_commands" help:"rate limit per user for API writes" example:"5/s burst 50" reload:"true"`
	// Guests (limits.guests) is the rate limit per address for new guest tokens. Default: 100/s burst 10000.
	Guests Rate `yaml:"guests" help:"rate limit per address for new guests" example:"1/s burst 2000" reload:"true"`
	// Rooms (limits.rooms) is the rate limit per user for creating rooms. Default: 1/s burst 50.
	Rooms Rate `yaml:"rooms" help:"rate limit per user for new rooms" example:"0.1/s burst 10" reload:"true"`
	// UserRooms (limits.user_rooms) is the maximum number of scheduled and live rooms of one host. Default: 0. With 0, a guest
	// can have 1000, a token with a scope to create or manage rooms has no limit, and other accounts can have half of limits.mesh_rooms.
	UserRooms int `yaml:"user_rooms" help:"maximum scheduled and live rooms per host" example:"50" reload:"true"`
	// MeshRooms (limits.mesh_rooms) is the maximum number of scheduled and live rooms in the mesh. Guests can create
	// rooms up to 75 % of it. Default: 100000.
	MeshRooms int `yaml:"mesh_rooms" help:"maximum scheduled and live rooms in the mesh" example:"20000" reload:"true"`
	// GuestStorageMiB (limits.guest_storage_mib) is a guest's storage budget for 30 days, in MiB. Default: 32.
	GuestStorageMiB int `yaml:"guest_storage_mib" help:"storage budget per guest for 30 days, in MiB" example:"8" reload:"true"`
	// AccountStorageMiB (limits.account_storage_mib) is the storage budget of every other user for 30 days, in MiB.
	// Default: 256.
	AccountStorageMiB int `yaml:"account_storage_mib" help:"storage budget per account for 30 days, in MiB" example:"1024" reload:"true"`
	// AddressStorageMiB (limits.address_storage_mib) is the storage budget of all guests of one address for 30 days, in
	// MiB. Default: 512.
	AddressStorageMiB int `yaml:"address_storage_mib" help:"storage budget for the guests of one address for 30 days, in MiB" example:"2048" reload:"true"`
	// RoomStorageMiB (limits.room_storage_mib) is the storage budget of all users in one room for 30 days, in MiB.
	// Default: 2048.
	RoomStorageMiB int `yaml:"room_storage_mib" help:"storage budget per room for 30 days, in MiB" example:"512" reload:"true"`
}

// Recording configures the recording of rooms. A host must start it, and each speaker must consent. Use the same
// values on all nodes.
type Recording struct {
	// Allowed (recording.allowed) allows hosts to record their rooms. Default: false.
	Allowed bool `yaml:"allowed" help:"allow hosts to record their rooms" example:"true"`
	// Keep (recording.keep) is how long a recording is kept after its room ends. Raising it does not extend what
	// speakers have already consented to. It does not apply to replays that are kept. Default: 30d.
	Keep Span `yaml:"keep" help:"retention period of recordings" example:"90d"`
	// PublishedMB (recording.published_mb) is how many megabytes of published replays each host can keep until they unpublish
	// them. With 0, no further replays can be kept. rooms.keep and rooms.keep_record still apply. Default: 2000, or 0 if recording.keep is set.
	PublishedMB Megabytes `yaml:"published_mb" help:"storage per host for published replays that do not expire, in megabytes" example:"10000"`
	// Space (recording.space) is the disk space in gigabytes for recordings and their cached files in the data
	// directory. One hour of one speaker uses 15 MB on each of two nodes. Cached files are evicted first. When this
	// space or the disk is full, other nodes or the bucket take the audio. Default: 10.
	Space int `yaml:"space" help:"disk space for recordings, in gigabytes" example:"200"`
	// Store (recording.store) is the URL of an S3-compatible bucket for recordings: https://ENDPOINT/BUCKET or
	// https://BUCKET.ENDPOINT, with an optional prefix. The nodes' disks then act as a buffer and a cache. Default: none; recordings stay on the nodes'
	// disks.
	Store string `yaml:"store" help:"S3-compatible bucket for recordings: https://ENDPOINT/BUCKET[/PREFIX]" example:"https://s3.example.org/rotunda/recordings"`
	// StoreCredentials (recording.store_credentials) is the source of the bucket's credentials: key (recording.store_key_id and
	// recording.store_secret_file), environment (AWS_ACCESS_KEY_ID and related variables, or the shared credentials file) or role
	// (IRSA, EKS Pod Identity, or the role of the ECS task or EC2 instance). Default: key.
	StoreCredentials string `yaml:"store_credentials" help:"source of the bucket's credentials: key, environment or role" example:"key"`
	// StoreKeyID (recording.store_key_id) is the access key ID for the bucket. Required if the credentials are a key.
	StoreKeyID string `yaml:"store_key_id" help:"access key ID for the bucket" example:"rotunda"`
	// StoreSecretFile (recording.store_secret_file) is the file with the secret access key for the bucket. Required if
	// the credentials are a key.
	StoreSecretFile string `yaml:"store_secret_file" help:"file with the secret access key for the bucket" example:"/etc/rotunda/store.secret" file:"secret"`
	// StoreCAFile (recording.store_ca_file) is a PEM file with the CA certificates to trust for the bucket. Default: the system's.
	StoreCAFile string `yaml:"store_ca_file" help:"file with the CA certificates of the bucket's endpoint" example:"/etc/rotunda/store-ca.crt" file:"public"`
	// StoreRegion (recording.store_region) is the provider's name for the bucket's region, used to sign requests.
	// Default: the region in a host name such as s3.eu-central-1.amazonaws.com, otherwise us-east-1.
	StoreRegion string `yaml:"store_region" help:"provider's region of the bucket, used to sign requests" example:"eu-central-1"`
	// StoreResidency (recording.store_residency) is the mesh region in which the bucket is located. A room that is
	// restricted to regions is uploaded only if this is one of them. Default: none; such rooms stay on the nodes' disks.
	StoreResidency string `yaml:"store_residency" help:"mesh region in which the bucket is located" example:"eu-central"`
}

// GeoIP redirects players that cannot measure (WHIP, WHEP and listen.opus) to a node near their address.
type GeoIP struct {
	// File (geoip.file) is a city or country database in the MaxMind DB format (.mmdb). The node keeps it in memory.
	// Default: none; players are not redirected.
	File string `yaml:"file" help:"GeoIP database (.mmdb) for redirecting players to a nearer node" example:"/etc/rotunda/city.mmdb" reload:"true" file:"public"`
	// Regions (geoip.regions) are the locations of the regions, each as latitude and longitude or as a country code.
	// Default: each node is located by its gossip address, which fails for private addresses and is often wrong for
	// cloud addresses.
	Regions []string `yaml:"regions" help:"locations of regions: 'REGION LATITUDE LONGITUDE' or 'REGION COUNTRY'" example:"['eu-central 50.1 8.7', 'sa-east BR']" reload:"true"`
}

// Rooms sets the default visibility of rooms and the retention of ended rooms. Use the same values on all nodes.
type Rooms struct {
	// Keep (rooms.keep) is how long an ended room's details, participants and user-written text are kept. They are then
	// erased from the control log, but remain in existing backups. Default: forever.
	Keep Span `yaml:"keep" help:"retention period of ended rooms" example:"30d"`
	// KeepRecord (rooms.keep_record) is how long a room's moderation record is kept, including its names and reasons.
	// Default: forever.
	KeepRecord Span `yaml:"keep_record" help:"retention period of moderation records" example:"1y"`
	// Visibility (rooms.visibility) is the visibility of new rooms that do not specify one: public (listed), unlisted
	// (open to anyone with the link) or private (open only to admitted users). Default: public.
	Visibility string `yaml:"visibility" help:"default visibility of new rooms: public, unlisted or private" example:"private"`
	// PrivateAt (rooms.private_at) selects the nodes that serve private rooms: all, or core to keep them off edges. Use the same
	// value on all core nodes. With core, an edge redirects the client, which must send its token again. Default: all.
	PrivateAt string `yaml:"private_at" help:"nodes that serve private rooms: all or core" example:"core"`
	// Quality (rooms.quality) is the audio quality of rooms that do not set one: economy, standard or studio. Use the same
	// value on all nodes. Default: standard, or rooms.quality_max if that is lower.
	Quality string `yaml:"quality" help:"default audio quality of rooms: economy, standard or studio" example:"economy"`
	// QualityMax (rooms.quality_max) is the highest audio quality of any room. Below studio, it also limits music mode and
	// encoders. Use the same value on all nodes. Default: studio.
	QualityMax string `yaml:"quality_max" help:"highest audio quality of rooms: economy, standard or studio" example:"standard"`
}

// Rate is a rate limit with a burst size, such as "5/s burst 200".
type Rate string

// rateMax is the upper bound of both the rate and the burst size.
const rateMax = 1_000_000

// Values parses r.
func (r Rate) Values() (perSecond float64, burst int, err error) {
	each, many, ok := strings.Cut(strings.Join(strings.Fields(strings.ToLower(string(r))), " "), "/s burst ")
	if ok {
		if perSecond, err = strconv.ParseFloat(each, 64); err == nil {
			burst, err = strconv.Atoi(many)
		}
	}
	if !ok || err != nil {
		return 0, 0, fmt.Errorf("%.40q is not a rate like 5/s burst 200", string(r))
	}
	if !(perSecond > 0 && perSecond <= rateMax && burst >= 1 && burst <= rateMax) {
		return 0, 0, fmt.Errorf("%.40q: rate and burst must be positive and at most %d", string(r), rateMax)
	}
	return perSecond, burst, nil
}
