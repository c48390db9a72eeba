- name: Make the cluster
  ansible.builtin.command:
    cmd: solovip init {% for name in groups.balancers %} {{ name }}={{ hostvars[name].ansible_host }}{% endfor %}
  changed_when: true
  when: inventory_hostname in groups.witness and 'own_conf' not in solovip_host.has

# It also starts a witness whose files come from a backup.
- name: Make a token
  ansible.builtin.command: solovip invite
  register: solovip_invitation
  changed_when: true
  run_once: true
  delegate_to: "{{ groups.witness | first }}"
  when: solovip_needs_start

# With that file, join would not go on with keepalived.conf.
- name: Remove a generated file that has never been used
  ansible.builtin.file:
    path: "{{ solovip_conf }}"
    state: absent
  when: "'generated_conf' in solovip_host.has and not solovip_host.generated"

# Without --yes, join writes its files and starts nothing. So the whole configuration can be checked while keepalived still serves.
# If it fails and cluster.conf is there, the cause may be gone by the second join, which reports it otherwise.
- name: Fetch the keys, and go on with keepalived.conf
  ansible.builtin.shell:
    cmd: solovip join - || { test -e /etc/solovip/cluster.conf && exit 75; }
    stdin: "{{ solovip_token }}"
  register: solovip_enrolled
  changed_when: true
  failed_when: solovip_enrolled.rc not in [0, 75]
  throttle: 1
  when: inventory_hostname in solovip_joiners

- name: Report what --check leaves out
  ansible.builtin.debug:
    msg: solovip would start here, as a member of the cluster.
  changed_when: true
  when: ansible_check_mode and (inventory_hostname in solovip_joiners or not solovip_host.runs)
