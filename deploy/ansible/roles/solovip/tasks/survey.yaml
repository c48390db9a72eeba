- name: Look at the files
  ansible.builtin.shell:
    cmd: "{{ lookup('file', 'survey.sh') }}"
  register: solovip_files
  check_mode: false
  changed_when: false

- name: Ask solovip, if it runs
  ansible.builtin.command: solovip status --json
  register: solovip_before
  check_mode: false
  changed_when: false
  failed_when: false

- name: Note what was found
  vars:
    solovip_has: "{{ solovip_files.stdout_lines }}"
    solovip_says: "{{ solovip_before.stdout | default('{}', true) | from_json }}"
    # A host that has joined with the inventory's instance keeps it. Its keepalived.conf may be long out of date.
    solovip_generated: "{{ 'generated_conf' in solovip_has and 'cluster_conf' in solovip_has }}"
  ansible.builtin.set_fact:
    solovip_host:
      name: "{{ inventory_hostname }}"
      has: "{{ solovip_has }}"
      own: "{{ 'own_conf' in solovip_has or ('keepalived_conf' in solovip_has and not solovip_generated) }}"
      generated: "{{ solovip_generated }}"
      runs: "{{ solovip_says | length > 0 }}"
      member: "{{ solovip_says.mode | default('') in ['lease', 'quorum'] }}"
      edited: "{{ 'edited_file' in solovip_says }}"
      new_package: "{{ solovip_copied is changed or solovip_installed is changed }}"

- name: Refuse to make a second cluster
  ansible.builtin.fail:
    msg: >-
      {{ inventory_hostname }} has no cluster, but one runs or may run on {{ solovip_taken | join(' and ') }}.
      A new witness would have other keys. Put back its /etc/solovip from a backup, or run `solovip init` and `solovip join` yourself:
      see "Replace it" in docs/tasks/witness.md. Then run this again, on all hosts.
  vars:
    solovip_taken: "{{ groups.balancers | reject('in', solovip_joiners) | list }}"
  when:
    - inventory_hostname in groups.witness
    - "'own_conf' not in solovip_host.has"
    - solovip_taken | length > 0

- name: Refuse a balancer that would lack the checks of the others
  ansible.builtin.fail:
    msg: >-
      {{ solovip_owners | first }} has a configuration of its own, and {{ inventory_hostname }} has none. Copy /etc/keepalived,
      {{ solovip_conf }} and their scripts from there, and set this host's priority and unicast addresses. Then run this again.
  vars:
    solovip_owners: "{{ solovip_balancers | selectattr('own') | map(attribute='name') | list }}"
  when:
    - inventory_hostname in groups.balancers
    - not (solovip_host.own or solovip_host.generated)
    - solovip_owners | length > 0

- name: Name the variables that are not used
  ansible.builtin.debug:
    msg: This host keeps its own configuration. solovip_interface, solovip_router_id and solovip_priority do not change it.
  when: inventory_hostname in groups.balancers and solovip_host.own

- name: Name a keepalived.conf that is not used
  ansible.builtin.debug:
    msg: >-
      WARNING: the checks, scripts and routes in /etc/keepalived/keepalived.conf are not used, because this host runs the
      inventory's instance. "By Ansible" in deploy/README.md says how to get them back.
  when: solovip_host.generated and 'keepalived_conf' in solovip_host.has
