import type { Device, Room } from "rotunda-client";
import { useDevices, useRoomState } from "rotunda-client/react";
import { useAction } from "./notify.ts";

/** Devices lets the user choose a microphone and, if the browser supports it, an output. */
export function Devices({ room }: { room: Room }) {
  const { microphones, outputs } = useDevices(room);
  const { microphone, output } = useRoomState(room, ({ microphone, output }) => ({ microphone, output }));
  const onStage = useRoomState(room, (state) => state.role !== "listener");
  const [run] = useAction();
  if (!onStage && outputs.length === 0) return null;
  return (
    <section className="card">
      <h2>Audio devices</h2>
      {onStage && <Picker name="microphone" label="Microphone" devices={microphones} value={microphone} onChange={(id) => run(() => room.setMicrophone(id))} />}
      {onStage && microphones.length === 0 && <small>Your microphones appear here after you unmute and allow access.</small>}
      {outputs.length > 0 && <Picker name="output" label="Output" devices={outputs} value={output} onChange={(id) => run(() => room.setOutput(id))} />}
    </section>
  );
}

interface PickerProps {
  name: string;
  label: string;
  devices: readonly Device[];
  value: string;
  onChange: (id: string) => void;
}

function Picker({ name, label, devices, value, onChange }: PickerProps) {
  return (
    <label>
      {label}
      <select name={name} value={value} onChange={(event) => onChange(event.target.value)}>
        {!devices.some(({ id }) => id === "") && <option value="">System default</option>}
        {devices.map((device, index) => (
          <option key={device.id} value={device.id}>
            {device.label || `${label} ${index + 1}`}
          </option>
        ))}
      </select>
    </label>
  );
}
