package stories_test

// served has a small piece of configuration for each keyword of load balancing, by section and keyword. | ends a line.
// Lines with + are left out to see whether the keyword has an effect. Lines with - take their place. With ! at the
// beginning keepalived 2.2.7 ignores the keyword, and only solovip is looked at. With ? keepalived sometimes takes the
// server for down though it answers well, and only what the servers hear first is compared.
//
// The piece stands in a block of its section. These words are replaced: V is the address of the virtual server. R, S and
// T are the addresses of servers that answer, N is one that never does, and D falls silent after some seconds. P is a port where servers understand the checker,
// Q another one, and C is closed. M is a number that no other piece has.
const served = `
virtual_server/lb_algo = +lb_algo sh | real_server R 80 { | }
virtual_server/lvs_sched = +lvs_sched sh | real_server R 80 { | }
virtual_server/lb_kind = +lb_kind DR | real_server R 80 { | }
virtual_server/lvs_method = +lvs_method TUN type gue port 5555 | real_server R 80 { | }
virtual_server/protocol = +protocol SCTP | real_server R 80 { | }
virtual_server/delay_loop = +delay_loop 3 | real_server R 80 { | TCP_CHECK { | } | }
virtual_server/persistence_timeout = +persistence_timeout 50 | real_server R 80 { | }
virtual_server/persistence_granularity = persistence_timeout 50 | +persistence_granularity 255.255.0.0 | real_server R 80 { | }
virtual_server/persistence_engine = protocol UDP | persistence_timeout 50 | +persistence_engine sip | real_server R 80 { | }
virtual_server/sh-port = lb_algo sh | +sh-port | real_server R 80 { | }
virtual_server/sh-fallback = lb_algo sh | +sh-fallback | real_server R 80 { | }
virtual_server/mh-port = lb_algo mh | +mh-port | real_server R 80 { | }
virtual_server/mh-fallback = lb_algo mh | +mh-fallback | real_server R 80 { | }
virtual_server/flag-1 = lb_algo sh | +flag-1 | real_server R 80 { | }
virtual_server/flag-2 = lb_algo sh | +flag-2 | real_server R 80 { | }
virtual_server/flag-3 = lb_algo sh | +flag-3 | real_server R 80 { | }
virtual_server/ops = protocol UDP | +ops | real_server R 80 { | }
virtual_server/ha_suspend = +ha_suspend | real_server R 80 { | TCP_CHECK { | } | }
virtual_server/alpha = +alpha | real_server R 80 { | TCP_CHECK { | connect_ip N | connect_timeout 60 | } | }
virtual_server/omega = +omega | quorum_down "TELL V quorum down" | real_server R 80 { | notify_down "TELL V server down" | TCP_CHECK { | } | }
virtual_server/quorum = +quorum 2 | sorry_server T 80 | real_server R 80 { | } | real_server S 80 { | TCP_CHECK { | connect_port C | retry 0 | } | }
virtual_server/hysteresis = quorum 2 | +hysteresis 1 | sorry_server T 80 | real_server R 80 { | } | real_server S 80 { | weight 2 | TCP_CHECK { | connect_port C | retry 0 | } | }
virtual_server/quorum_up = +quorum_up "TELL V quorum up" | alpha | real_server R 80 { | TCP_CHECK { | } | }
virtual_server/quorum_down = +quorum_down "TELL V quorum down" | real_server R 80 { | TCP_CHECK { | connect_port C | retry 0 | } | }
virtual_server/sorry_server = +sorry_server T 80 | real_server R 80 { | TCP_CHECK { | connect_port C | retry 0 | } | }
virtual_server/sorry_server_inhibit = sorry_server T 80 | +sorry_server_inhibit | real_server R 80 { | }
virtual_server/sorry_server_lvs_method = sorry_server T 80 | +sorry_server_lvs_method DR | real_server R 80 { | TCP_CHECK { | connect_port C | retry 0 | } | }
virtual_server/inhibit_on_failure = +inhibit_on_failure | real_server R 80 { | TCP_CHECK { | connect_port C | retry 0 | } | }
virtual_server/virtualhost = +virtualhost www.example.com | real_server R 80 { | HTTP_GET { | url { | path / | } | } | }
virtual_server/connect_timeout = +connect_timeout 2 | real_server R 80 { | TCP_CHECK { | connect_ip N | retry 0 | } | }
virtual_server/retry = +retry 2 | delay_loop 6 | connect_timeout 1 | real_server D 80 { | TCP_CHECK { | } | }
virtual_server/delay_before_retry = +delay_before_retry 2 | delay_loop 6 | connect_timeout 1 | real_server D 80 { | TCP_CHECK { | } | }
virtual_server/warmup = +warmup 0 | delay_loop 40000 | real_server R 80 { | TCP_CHECK { | } | }
virtual_server/weight = +weight 7 | real_server R 80 { | }
virtual_server/slow_start = !+slow_start 60 | alpha | real_server R 80 { | weight 100 | TCP_CHECK { | } | }
virtual_server/real_server = real_server R 80 { | } | +real_server S 80 { | +}
root/virtual_server = +virtual_server V 80 { | +protocol TCP | +real_server R 80 { | +} | +}
root/virtual_server_group = +virtual_server_group M { | +V 80 | +V 81 | +} | +virtual_server group M { | +protocol TCP | +real_server R 80 { | +} | +}
virtual_server/ip_family = /virtual_server fwmark M { | lb_kind TUN | +ip_family inet6 | real_server R 80 { | } | }

real_server/weight = +weight 7
real_server/slow_start = !+slow_start 60 | alpha | weight 100 | TCP_CHECK { | }
real_server/lvs_method = +lvs_method DR
real_server/inhibit_on_failure = +inhibit_on_failure | TCP_CHECK { | connect_port C | retry 0 | }
real_server/alpha = +alpha | TCP_CHECK { | connect_ip N | connect_timeout 60 | }
real_server/connect_timeout = +connect_timeout 2 | TCP_CHECK { | connect_ip N | retry 0 | }
real_server/retry = +retry 2 | delay_loop 6 | connect_timeout 1 | TCP_CHECK { | connect_ip D | }
real_server/delay_before_retry = +delay_before_retry 2 | delay_loop 6 | connect_timeout 1 | TCP_CHECK { | connect_ip D | }
real_server/delay_loop = +delay_loop 3 | TCP_CHECK { | }
real_server/warmup = +warmup 0 | delay_loop 40000 | TCP_CHECK { | }
real_server/virtualhost = +virtualhost www.example.com | HTTP_GET { | url { | path / | } | }
real_server/uthreshold = +uthreshold 500
real_server/lthreshold = uthreshold 500 | +lthreshold 100
real_server/notify_up = +notify_up "TELL V server up" | alpha | TCP_CHECK { | }
real_server/notify_down = +notify_down "TELL V server down" | TCP_CHECK { | connect_port C | retry 0 | }
real_server/TCP_CHECK = +TCP_CHECK { | +}
real_server/HTTP_GET = +HTTP_GET { | +url { | +path / | +} | +}
real_server/SSL_GET = +SSL_GET { | +connect_port 443 | +url { | +path / | +} | +}
real_server/SMTP_CHECK = +SMTP_CHECK { | +connect_port 25 | +}
real_server/DNS_CHECK = +DNS_CHECK { | +connect_port 53 | +}
real_server/UDP_CHECK = +UDP_CHECK { | +connect_port 7 | +}
real_server/PING_CHECK = +PING_CHECK { | +}
real_server/MISC_CHECK = +MISC_CHECK { | +misc_path "TELL V check" | +}
real_server/FILE_CHECK = +FILE_CHECK { | +track_file five | +}
FILE_CHECK/track_file = +track_file five | -track_file two
FILE_CHECK/weight = track_file five | +weight 2

HTTP_GET/http_protocol = +http_protocol 1.1
HTTP_GET/virtualhost = +virtualhost www.example.com
HTTP_GET/nb_get_retry = +nb_get_retry 0 | delay_loop 6 | connect_timeout 1 | connect_ip D
HTTP_GET/url = delay_loop 3 | +url { | +path /b | +}
SSL_GET/http_protocol = +http_protocol 1.1
SSL_GET/virtualhost = +virtualhost www.example.com
SSL_GET/nb_get_retry = +nb_get_retry 0 | delay_loop 6 | connect_timeout 1 | connect_ip D
SSL_GET/url = delay_loop 3 | +url { | +path /b | +}
SSL_GET/enable_sni = +enable_sni | virtualhost www.example.com
SSL_GET/sni_name = !+sni_name sni.example.com
url/path = +path /a | -path /b
url/digest = path / | +digest 00000000000000000000000000000000
url/status_code = path / | +status_code 503
url/virtualhost = path / | +virtualhost www.example.com
url/regex = path /apart | +regex nothing
url/regex_no_match = path /apart | regex hello | +regex_no_match
url/regex_options = path /apart | regex HELLO | +regex_options caseless
url/regex_min_offset = path /apart | regex hello | +regex_min_offset 3
url/regex_max_offset = path /apart | regex world | +regex_max_offset 3

SMTP_CHECK/helo_name = +helo_name lb.example.com
SMTP_CHECK/host = ?+host { | +connect_port Q | +}
host/connect_ip = ?+connect_ip S
host/connect_port = ?+connect_port Q
host/bindto = ?+bindto 10.4.0.1
host/bind_port = ?bindto 10.4.0.1 | +bind_port M
host/bind_if = ?+bind_if eth1
host/fwmark = ?+fwmark 5
host/connect_timeout = /virtual_server V 80 { | protocol TCP | warmup 0 | real_server R 25 { | SMTP_CHECK { | retry 0 | host { | connect_ip N | +connect_timeout 2 | } | } | } | }
DNS_CHECK/type = +type AAAA
DNS_CHECK/name = +name www.example.com
UDP_CHECK/payload = +payload 616263
UDP_CHECK/require_reply = +require_reply 7878
UDP_CHECK/min_reply_length = require_reply 68 | +min_reply_length 9
UDP_CHECK/max_reply_length = require_reply 68 | +max_reply_length 3
MISC_CHECK/misc_path = +misc_path "TELL V one" | -misc_path "TELL V other"
MISC_CHECK/misc_timeout = misc_path "/bin/sh -c 'sleep 600'" | +misc_timeout 2
MISC_CHECK/misc_dynamic = misc_path "/bin/sh -c 'exit 22'" | +misc_dynamic
MISC_CHECK/user = misc_path "WHO V" | +user nobody
MISC_CHECK/alpha = misc_path "/bin/sh -c 'sleep 600'" | +alpha
MISC_CHECK/retry = misc_path "FAIL V" | delay_loop 6 | +retry 1
MISC_CHECK/delay_before_retry = misc_path "FAIL V" | delay_loop 6 | retry 1 | +delay_before_retry 3
MISC_CHECK/warmup = misc_path "TELL V check" | delay_loop 40000 | +warmup 0
MISC_CHECK/delay_loop = misc_path "TELL V check" | +delay_loop 3
MISC_CHECK/log_all_failures = misc_path "/bin/sh -c 'mkdir DIR/ran/M' V" | delay_loop 3 | retry 5 | delay_before_retry 0.5 | +log_all_failures
UDP_CHECK/bind_if = !+bind_if eth1
`

// servedByEach has the keywords that all checkers have which send something to the server.
const servedByEach = `
connect_ip = +connect_ip S
connect_port = +connect_port Q
bindto = +bindto 10.4.0.1
bind_if = +bind_if eth1
bind_port = bindto 10.4.0.1 | +bind_port M
fwmark = +fwmark 5
alpha = +alpha | connect_ip N | connect_timeout 60
connect_timeout = +connect_timeout 2 | connect_ip N | retry 0
retry = +retry 0 | delay_loop 6 | delay_before_retry 1 | connect_timeout 1 | connect_ip D
delay_before_retry = +delay_before_retry 2 | delay_loop 6 | retry 1 | connect_timeout 1 | connect_ip D
warmup = +warmup 0 | delay_loop 40000
delay_loop = +delay_loop 3
log_all_failures = +log_all_failures | delay_loop 3 | retry 3 | delay_before_retry 0.5 | connect_timeout 0.5 | connect_ip D
`

// servedGlobally has the keywords for all virtual servers, with some that show their effects.
const servedGlobally = `/global_defs { | script_user root | router_id lb
+lvs_timeouts tcp 77 tcpfin 33 udp 44
+lvs_sync_daemon eth0 VI_1 id 7 port 8849
+checker_rt_priority 5
+checker_no_swap
+checker_log_all_failures
+rs_init_notifies
+lvs_notify_fifo DIR/lines | +lvs_notify_fifo_script "DIR/reader V"
} | bfd_instance router { | neighbor_ip 10.2.0.10 | }
+SSL { | +certificate DIR/client.pem | +key DIR/client.key | +}
vrrp_instance VI_1 { | interface eth0 | virtual_router_id 1 | advert_int 0.2 | version 3 | virtual_ipaddress { | 10.2.0.100 | } | }
virtual_server V 80 { | protocol TCP | delay_loop 1 | retry 0 | warmup 0
real_server R 80 { | notify_up "TELL V server up" | TCP_CHECK { | } | }
real_server S 9 { | TCP_CHECK { | } | }
real_server D 80 { | MISC_CHECK { | misc_path "/bin/sh -c 'mkdir DIR/ran/M' D" | retry 5 | delay_before_retry 0.1 | } | }
real_server T 443 { | SSL_GET { | url { | path / | } | }
+BFD_CHECK { | +name router | +}
} | }
`

// servedGloballyToo has the other keywords in servedGlobally.
const servedGloballyToo = "global_defs/lvs_notify_fifo_script root/SSL SSL/certificate SSL/key real_server/BFD_CHECK BFD_CHECK/name"

// servedElsewhere names the tests that show the effect of the other keywords, by directory.
const servedElsewhere = `
lab/stories TestVMMailOfServersAsKeepalived = global_defs/smtp_alert_checker virtual_server/smtp_alert real_server/smtp_alert
lab/stories TestNetNamespace = global_defs/checker_priority global_defs/checker_cpu_affinity
lab/stories TestVMDrainWaits = global_defs/lvs_expire_nodest_conn
lab/stories TestVMNamespaceOfIPVS = root/net_namespace_ipvs global_defs/net_namespace_ipvs
lvs/settings TestVMKeepalivedAgreesInTime = global_defs/lvs_flush global_defs/lvs_flush_on_stop global_defs/lvs_flush_onstop
checks/runner TestVMServersSeeNoDifference = HTTP_GET/fast_recovery
config/virtual TestEveryVirtualSetting = SSL_GET/fast_recovery
checks/probe TestAbruptEnd = SSL_GET/tls_compliant url/tls_compliant
checks/probe TestNginx = SSL_GET/verify_host SSL/ca SSL/password
lvs/settings TestWordsArrive = BFD_CHECK/alpha
`
