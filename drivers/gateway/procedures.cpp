#include "drivers/gateway/procedures.h"

#include <algorithm>
#include <array>
#include <map>

namespace drivers::gateway {

namespace {

// NOLINTNEXTLINE(readability-function-size): it is one table, and has no branches
std::map<std::uint32_t, Procedure> make_table() {
  using enum Route;
  using enum Object;
  using namespace proc;
  std::map<std::uint32_t, Procedure> out;
  const auto add = [&](Procedure procedure, std::initializer_list<std::uint32_t> numbers) {
    for (const std::uint32_t number : numbers)
      out.emplace(number, procedure);
  };
  add({connection},
      {connect_open, connect_close, connect_supports_feature, auth_list, connect_get_uri,
       connect_is_secure, connect_register_close_callback, connect_unregister_close_callback});
  add({list}, {connect_list_defined_domains, domain_lookup_by_id, domain_lookup_by_name,
               domain_lookup_by_uuid, connect_num_of_defined_domains, connect_list_domains,
               connect_num_of_domains, connect_list_all_domains});
  add({stats}, {connect_get_all_domain_stats});
  add({definition_read}, {domain_get_xml_desc});
  // Getters.
  add({vm_read}, {domain_get_autostart,
                  domain_get_info,
                  domain_get_max_memory,
                  domain_get_max_vcpus,
                  domain_get_os_type,
                  domain_get_vcpus,
                  domain_get_scheduler_type,
                  domain_get_scheduler_parameters,
                  domain_block_stats,
                  domain_interface_stats,
                  domain_get_security_label,
                  domain_is_active,
                  domain_is_persistent,
                  domain_memory_stats,
                  domain_get_job_info,
                  domain_has_managed_save_image,
                  domain_get_block_info,
                  domain_get_memory_parameters,
                  domain_get_vcpus_flags,
                  domain_is_updated,
                  domain_get_blkio_parameters,
                  domain_get_state,
                  domain_get_scheduler_parameters_flags,
                  domain_get_control_info,
                  domain_get_vcpu_pin_info,
                  domain_get_block_job_info,
                  domain_block_stats_flags,
                  domain_get_block_io_tune,
                  domain_get_numa_parameters,
                  domain_get_interface_parameters,
                  domain_get_cpu_stats,
                  domain_get_disk_errors,
                  domain_get_metadata,
                  domain_get_security_label_list,
                  domain_get_emulator_pin_info,
                  domain_get_job_stats,
                  domain_get_iothread_info,
                  domain_interface_addresses,
                  domain_get_perf_events,
                  domain_managed_save_get_xml_desc,
                  domain_get_launch_security_info,
                  domain_backup_get_xml_desc,
                  domain_get_messages,
                  domain_get_autostart_once});
  // Monitoring also peeks, asks the guest's agent, and sets the period of statistics.
  add({vm_read},
      {domain_block_peek, domain_memory_peek, domain_screenshot, domain_migrate_get_max_speed,
       domain_get_hostname, domain_migrate_get_compression_cache, domain_set_memory_stats_period,
       domain_get_time, domain_get_fsinfo, domain_get_guest_vcpus, domain_migrate_get_max_downtime,
       domain_get_guest_info, domain_agent_set_response_timeout, domain_authorized_ssh_keys_get,
       domain_start_dirty_rate_calc});
  add({snapshot_read},
      {domain_snapshot_num, domain_snapshot_list_names, domain_snapshot_lookup_by_name,
       domain_has_current_snapshot, domain_snapshot_current, domain_list_all_snapshots,
       domain_list_all_checkpoints, domain_checkpoint_lookup_by_name});
  add({snapshot_read, snapshot},
      {domain_snapshot_get_xml_desc, domain_snapshot_get_parent, domain_snapshot_num_children,
       domain_snapshot_list_children_names, domain_snapshot_is_current,
       domain_snapshot_has_metadata, domain_snapshot_list_all_children,
       domain_checkpoint_get_xml_desc, domain_checkpoint_list_all_children,
       domain_checkpoint_get_parent});
  add({vm_change, snapshot},
      {domain_revert_to_snapshot, domain_snapshot_delete, domain_checkpoint_delete});
  add({vm_change, running_vm}, {domain_reboot, domain_resume, domain_shutdown, domain_suspend,
                                domain_shutdown_flags, domain_fsfreeze, domain_fsthaw});
  add({destroy, running_vm}, {domain_destroy, domain_destroy_flags});
  add({disk_change},
      {domain_attach_device, domain_attach_device_flags, domain_update_device_flags});
  add({start}, {domain_create, domain_create_with_flags});
  add({define}, {domain_create_xml, domain_define_xml, domain_define_xml_flags});
  add({graphics}, {domain_open_graphics, domain_open_graphics_fd});
  // The node.
  add({host_read}, {connect_get_type,
                    connect_get_version,
                    connect_get_max_vcpus,
                    node_get_info,
                    connect_get_capabilities,
                    connect_get_hostname,
                    node_get_cells_free_memory,
                    node_get_free_memory,
                    node_get_security_model,
                    connect_domain_xml_from_native,
                    connect_domain_xml_to_native,
                    connect_get_lib_version,
                    connect_compare_cpu,
                    connect_baseline_cpu,
                    connect_get_sysinfo,
                    node_get_cpu_stats,
                    node_get_memory_stats,
                    node_get_memory_parameters,
                    node_get_cpu_map,
                    connect_get_cpu_model_names,
                    node_get_free_pages,
                    connect_get_domain_capabilities,
                    connect_compare_hypervisor_cpu,
                    connect_baseline_hypervisor_cpu,
                    node_get_sev_info});
  // Its devices and interfaces.
  add({host_read}, {node_num_of_devices,
                    node_list_devices,
                    node_device_lookup_by_name,
                    node_device_get_xml_desc,
                    node_device_get_parent,
                    node_device_num_of_caps,
                    node_device_list_caps,
                    connect_num_of_interfaces,
                    connect_list_interfaces,
                    interface_lookup_by_name,
                    interface_lookup_by_mac_string,
                    interface_get_xml_desc,
                    connect_num_of_defined_interfaces,
                    connect_list_defined_interfaces,
                    interface_is_active,
                    connect_list_all_interfaces,
                    connect_list_all_node_devices,
                    node_device_lookup_scsi_host_by_wwn,
                    node_device_get_autostart,
                    node_device_is_persistent,
                    node_device_is_active});
  // Lists and lookups of shared objects.
  add({host_read}, {connect_list_defined_networks,
                    connect_list_networks,
                    network_lookup_by_name,
                    connect_num_of_defined_networks,
                    connect_num_of_networks,
                    connect_num_of_storage_pools,
                    connect_list_storage_pools,
                    connect_num_of_defined_storage_pools,
                    connect_list_defined_storage_pools,
                    connect_find_storage_pool_sources,
                    storage_pool_lookup_by_name,
                    connect_num_of_secrets,
                    connect_list_secrets,
                    secret_lookup_by_uuid,
                    secret_get_xml_desc,
                    secret_get_value,
                    secret_lookup_by_usage,
                    nwfilter_lookup_by_name,
                    nwfilter_lookup_by_uuid,
                    connect_num_of_nwfilters,
                    connect_list_nwfilters,
                    connect_list_all_storage_pools,
                    connect_list_all_networks,
                    connect_list_all_nwfilters,
                    connect_list_all_secrets,
                    storage_pool_lookup_by_target_path,
                    nwfilter_binding_lookup_by_port_dev,
                    nwfilter_binding_get_xml_desc,
                    connect_list_all_nwfilter_bindings,
                    connect_get_storage_pool_capabilities});
  add({host_read, network},
      {network_get_xml_desc, network_get_autostart, network_get_bridge_name, network_is_active,
       network_is_persistent, network_get_dhcp_leases, network_list_all_ports,
       network_port_lookup_by_uuid, network_port_get_parameters, network_port_get_xml_desc,
       network_get_metadata});
  add({host_read, filter}, {nwfilter_get_xml_desc});
  add({host_read, pool},
      {storage_pool_refresh, storage_pool_get_info, storage_pool_get_xml_desc,
       storage_pool_get_autostart, storage_pool_is_active, storage_pool_is_persistent});
  add({uuid_lookup}, {network_lookup_by_uuid, storage_pool_lookup_by_uuid});
  add({volume_lookup}, {storage_vol_lookup_by_key, storage_vol_lookup_by_path});
  add({volume_lookup, pool}, {storage_vol_lookup_by_name});
  add({volume_read, pool},
      {storage_pool_num_of_volumes, storage_pool_list_volumes, storage_pool_list_all_volumes});
  add({volume_read, volume},
      {storage_pool_lookup_by_volume, storage_vol_get_info, storage_vol_get_xml_desc,
       storage_vol_get_path, storage_vol_get_info_flags});
  add({volume_change, pool}, {storage_vol_create_xml, storage_vol_create_xml_from});
  add({volume_change, volume},
      {storage_vol_delete, storage_vol_wipe, storage_vol_upload, storage_vol_download,
       storage_vol_wipe_pattern, storage_vol_resize});
  add({shared_define, pool}, {storage_pool_create_xml, storage_pool_define_xml});
  add({shared_define, network},
      {network_create_xml, network_define_xml, network_define_xml_flags, network_create_xml_flags});
  add({shared_define, filter}, {nwfilter_define_xml, nwfilter_define_xml_flags});
  add({shared_define, secret}, {secret_define_xml});
  add({shared_change, pool},
      {storage_pool_create, storage_pool_build, storage_pool_destroy, storage_pool_delete,
       storage_pool_undefine, storage_pool_set_autostart});
  add({shared_change, network}, {network_create, network_destroy, network_set_autostart,
                                 network_undefine, network_update, network_set_metadata});
  add({shared_change, filter}, {nwfilter_undefine});
  add({shared_change, secret}, {secret_set_value, secret_undefine});
  add({subscribe}, {connect_network_event_register_any, connect_domain_event_callback_register_any,
                    connect_storage_pool_event_register_any, connect_node_device_event_register_any,
                    connect_secret_event_register_any});
  add({unsubscribe},
      {connect_network_event_deregister_any, connect_domain_event_callback_deregister_any,
       connect_storage_pool_event_deregister_any, connect_node_device_event_deregister_any,
       connect_secret_event_deregister_any});
  add({migration}, {domain_migrate_prepare, domain_migrate_perform, domain_migrate_finish,
                    domain_migrate_prepare2, domain_migrate_finish2, domain_migrate_prepare_tunnel,
                    domain_migrate_begin3, domain_migrate_prepare3, domain_migrate_prepare_tunnel3,
                    domain_migrate_perform3, domain_migrate_finish3, domain_migrate_confirm3,
                    domain_migrate_begin3_params, domain_migrate_prepare3_params,
                    domain_migrate_prepare_tunnel3_params, domain_migrate_perform3_params,
                    domain_migrate_finish3_params, domain_migrate_confirm3_params,
                    domain_migrate_start_post_copy});
  add({saved_memory}, {domain_restore, domain_save, domain_managed_save, domain_save_flags,
                       domain_restore_flags, domain_save_image_get_xml_desc,
                       domain_save_image_define_xml, domain_save_params, domain_restore_params});
  add({one_host}, {connect_domain_event_register,
                   connect_domain_event_deregister,
                   node_device_dettach,
                   node_device_re_attach,
                   node_device_reset,
                   node_device_create_xml,
                   node_device_destroy,
                   interface_define_xml,
                   interface_undefine,
                   interface_create,
                   interface_destroy,
                   connect_domain_event_register_any,
                   connect_domain_event_deregister_any,
                   interface_change_begin,
                   interface_change_commit,
                   interface_change_rollback,
                   node_suspend_for_duration,
                   node_set_memory_parameters,
                   node_device_detach_flags,
                   domain_create_xml_with_files,
                   domain_create_with_files,
                   node_alloc_pages,
                   nwfilter_binding_create_xml,
                   nwfilter_binding_delete,
                   network_port_create_xml,
                   network_port_set_parameters,
                   network_port_delete,
                   connect_set_identity,
                   node_device_define_xml,
                   node_device_undefine,
                   node_device_create,
                   node_device_set_autostart,
                   domain_fd_associate,
                   node_device_update});
  return out;
}

}  // namespace

Procedure procedure_of(const Message& call) {
  constexpr std::uint32_t kMonitorCommand = 1, kAgentCommand = 3;
  static const auto kTable = make_table();
  if (call.program == Program::qemu &&
      (call.procedure == kMonitorCommand || call.procedure == kAgentCommand))
    return {Route::guest_command, Object::running_vm};
  if (call.program != Program::remote) return {Route::one_host};
  const Procedure found = kTable.contains(call.procedure) ? kTable.at(call.procedure) : Procedure{};
  return call.type == Type::call || found.route == Route::graphics ? found
                                                                   : Procedure{Route::one_host};
}

bool changes_something(Route route) {
  using enum Route;
  constexpr std::array kChanges{vm_change, destroy,  guest_command, disk_change,   start,
                                define,    graphics, volume_change, shared_define, shared_change};
  return std::ranges::count(kChanges, route) > 0;
}

bool opens_stream(const Message& call) {
  constexpr auto kStreams = std::to_array<std::uint32_t>(
      {proc::domain_open_console, proc::storage_vol_upload, proc::storage_vol_download,
       proc::domain_screenshot, proc::domain_open_channel});
  return std::ranges::contains(kStreams, call.procedure);
}

// Networks, storage pools, node devices and secrets have two kinds of events each.
std::uint32_t subscription_of(const Message& event) {
  using namespace proc;
  switch (event.procedure) {
    case network_event_lifecycle:
    case network_event_callback_metadata_change: return connect_network_event_register_any;
    case storage_pool_event_lifecycle:
    case storage_pool_event_refresh: return connect_storage_pool_event_register_any;
    case node_device_event_lifecycle:
    case node_device_event_update: return connect_node_device_event_register_any;
    case secret_event_lifecycle:
    case secret_event_value_changed: return connect_secret_event_register_any;
    default: return connect_domain_event_callback_register_any;
  }
}

}  // namespace drivers::gateway
