# With --check the status counts only if a real run would leave the cluster as it is.
- name: Verify the result
  vars:
    solovip_upgrades: "{{ solovip_hosts | selectattr('new_package') | list | length > 0 }}"
  when: not (ansible_check_mode and (solovip_needs_start or solovip_rewritten or solovip_upgrades))
  check_mode: false
  block:
    - name: Wait until the status is OK
      ansible.builtin.command: solovip status
      register: solovip_status
      changed_when: false
      until: solovip_status.rc == 0
      retries: "{{ (solovip_wait | int) // 2 }}"
      delay: 2

    - name: Compare a host's own VIPs with the inventory
      when: inventory_hostname in groups.balancers and solovip_host.own and solovip_addresses is defined
      block:
        - name: Ask for the VIPs
          ansible.builtin.command: solovip status --json
          register: solovip_after
          changed_when: false

        - name: Refuse to ignore a VIP of the inventory
          ansible.builtin.fail:
            msg: >-
              solovip_addresses has {{ solovip_lacking | join(' and ') }}, but this host keeps its own configuration, which has
              {{ solovip_served | join(' and ') }}. Add the VIP to its keepalived.conf, or take it out of solovip_addresses.
          vars:
            solovip_served: "{{ (solovip_after.stdout | from_json).claims | map(attribute='vips', default=[]) | flatten }}"
            solovip_lacking: "{{ solovip_addresses | map('regex_replace', '[/ ].*', '') | map('lower') | difference(solovip_served) }}"
          when: solovip_lacking | length > 0
