# Names for what the tasks have found. None of them is a setting.

solovip_conf: /etc/solovip/solovip.conf
solovip_token: >-
  {{ '' if ansible_check_mode else solovip_invitation.stdout | regex_search('solovip join (\S+)', '\1') | first }}

# Lists of solovip_host, which survey.yaml sets.
solovip_hosts: "{{ ansible_play_batch | map('extract', hostvars, 'solovip_host') | list }}"
solovip_balancers: "{{ solovip_hosts | selectattr('name', 'in', groups.balancers) | list }}"

# Lists of names: the balancers that ran in a cluster when the play began, and the others.
solovip_members: "{{ solovip_balancers | selectattr('member') | map(attribute='name') | list }}"
solovip_joiners: "{{ solovip_balancers | rejectattr('member') | map(attribute='name') | list }}"

solovip_needs_start: "{{ solovip_joiners | length > 0 or solovip_hosts | rejectattr('runs') | list | length > 0 }}"
solovip_rewritten: "{{ solovip_members | map('extract', hostvars, 'solovip_written') | select('changed') | list | length > 0 }}"
