- name: Reload the balancers that ran already
  vars:
    solovip_reloads_here: "{{ inventory_hostname == solovip_members | first }}"
    # --yes accepts the loss of a VIP that was taken out of the inventory. An edit on a host is not enough for that.
    solovip_reload: "solovip reload --all{{ ' --yes' if solovip_rewritten else '' }}"
  when:
    - inventory_hostname in solovip_members
    - solovip_rewritten or solovip_balancers | selectattr('edited') | list | length > 0
  block:
    - name: Reload
      ansible.builtin.command: "{{ solovip_reload }}"
      register: solovip_reloaded
      changed_when: true
      failed_when: false
      when: solovip_reloads_here

    # Otherwise the next reboot would load what the nodes have refused.
    - name: Undo a change that has failed
      vars:
        solovip_refusals: >-
          {{ solovip_members | map('extract', hostvars, 'solovip_reloaded') | reject('skipped') | rejectattr('rc', 'eq', 0) | list }}
      when: solovip_refusals | length > 0
      block:
        - name: Put the former file back
          ansible.builtin.copy:
            content: "{{ solovip_former.content | b64decode }}"
            dest: "{{ solovip_conf }}"
          when: solovip_written is changed and solovip_former.content is defined

        - name: Load the former file, where the new one runs
          ansible.builtin.command: "{{ solovip_reload }}"
          register: solovip_undone
          changed_when: true
          failed_when: false
          when: solovip_reloads_here and solovip_rewritten

        - name: Report the failed reload
          ansible.builtin.fail:
            msg:
              result: The reload has failed. The files are as they were before this run.
              reload: "{{ solovip_refusals[0].stdout_lines + solovip_refusals[0].stderr_lines }}"
              undoing: "{{ solovip_undone.stdout_lines | default([]) + solovip_undone.stderr_lines | default([]) }}"
          when: solovip_reloads_here
