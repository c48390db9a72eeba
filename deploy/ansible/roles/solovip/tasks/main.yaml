- name: Set up or change the cluster
  any_errors_fatal: true # what one host refuses, no host gets
  block:
    - name: Install the package
      ansible.builtin.import_tasks: package.yaml

    - name: See what the hosts have
      ansible.builtin.import_tasks: survey.yaml

    - name: Give new hosts their keys
      ansible.builtin.import_tasks: enrol.yaml

    - name: Configure the balancers
      ansible.builtin.import_tasks: configure.yaml
      when: inventory_hostname in groups.balancers

    # The first join has failed on a host whose keepalived holds a VIP. So that one comes last, when another can take over.
    - name: Start the new balancers, one at a time
      ansible.builtin.include_tasks: start.yaml
      loop: "{{ solovip_joiners | map('extract', hostvars) | sort(attribute='solovip_enrolled.rc') | map(attribute='inventory_hostname') }}"
      loop_control:
        loop_var: solovip_next

    - name: Load the changes
      ansible.builtin.import_tasks: reload.yaml
      when: not ansible_check_mode
      tags: solovip_reload

    - name: Verify the result
      ansible.builtin.import_tasks: verify.yaml
