- name: Read the configuration
  ansible.builtin.slurp:
    src: "{{ solovip_conf }}"
  register: solovip_former
  failed_when: solovip_former.content is undefined and solovip_host.own and not ansible_check_mode

- name: Check and write the configuration
  vars:
    solovip_template: "{{ 'own.conf.j2' if solovip_host.own else 'solovip.conf.j2' }}"
  block:
    # With --check a host may still lack the program or the cluster's blocks.
    - name: Check the configuration
      ansible.builtin.shell:
        cmd: "{{ lookup('file', 'check.sh') }}"
        stdin: "{{ lookup('template', solovip_template) }}"
      check_mode: false
      changed_when: false
      when: not ansible_check_mode or ('cluster_conf' in solovip_host.has and not solovip_host.new_package)

    # The file keeps its mode: join makes it private if it may have passwords.
    - name: Write the configuration
      ansible.builtin.template:
        src: "{{ solovip_template }}"
        dest: "{{ solovip_conf }}"
      register: solovip_written
