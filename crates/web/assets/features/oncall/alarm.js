// @ts-check
// The sound of a page. It is synthesised, so it needs no file from a replica that may be down.

/** The pitch of each tone in hertz, where 0 is a pause, and the seconds that each takes. */
const TONES = [880, 1175, 880, 1175, 0, 880, 1175, 880, 1175, 0, 880, 1175, 880, 1175];
const TONE_SECONDS = 0.16;
const VOLUME = 0.5;

export class Alarm {
  /** @type {AudioContext | undefined} */
  context;
  /** @type {OscillatorNode | undefined} */
  playing;
  timer = 0;

  /** Safari plays sound only through a context that was started by a click or a key, so this is called during one. */
  unlock() {
    if (this.context || !window.AudioContext) return;
    const context = (this.context = new AudioContext());
    context
      .resume()
      .then(() => (this.playing ? undefined : context.suspend()))
      .catch(() => {});
  }

  play() {
    if (this.playing || !window.AudioContext) return;
    const context = (this.context ??= new AudioContext());
    context.resume().catch(() => {});
    const oscillator = (this.playing = context.createOscillator());
    const volume = context.createGain();
    oscillator.type = 'triangle';
    volume.gain.value = 0;
    for (const [at, pitch] of TONES.entries()) {
      if (!pitch) continue;
      const start = context.currentTime + at * TONE_SECONDS;
      oscillator.frequency.setValueAtTime(pitch, start);
      volume.gain.setTargetAtTime(VOLUME, start, 0.005);
      volume.gain.setTargetAtTime(0, start + 0.75 * TONE_SECONDS, 0.01);
    }
    oscillator.connect(volume);
    volume.connect(context.destination);
    oscillator.start();
    // If the browser blocks the sound, it must not play at some later click.
    this.timer = window.setTimeout(() => this.stop(), TONES.length * TONE_SECONDS * 1000 + 500);
  }

  stop() {
    if (!this.playing) return;
    clearTimeout(this.timer);
    this.playing.stop();
    this.playing.disconnect();
    this.playing = undefined;
    this.context?.suspend().catch(() => {});
  }
}
