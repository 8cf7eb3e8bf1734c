/** Tests the precision and robustness of the load report encoding. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  decodeMemory,
  decodeLoadReport,
  encodeMemory,
  encodeLoadReport,
  type LoadReport,
  LOAD_REPORT_BYTES,
  mountSupports,
  readAgeMs,
  readSequence,
  writeAge,
} from '../../../../src/core/wire/load-report.ts';
import { arbitraryLoadReport } from '../../../fixtures/arbitrary-load-report.ts';

const u32 = fc.nat({ max: 0xffffffff });
const metric = fc.double({ min: 0, max: 900, noNaN: true });
const bytes = fc.nat({ max: 2 ** 50 });
const measured: fc.Arbitrary<LoadReport> = fc.record({
  id: u32,
  sequence: u32,
  ageMs: fc.nat({ max: 2_000_000 }).map((n) => n / 8),
  load: metric,
  loadavg: metric,
  cpus: fc.double({ min: 0.2, max: 4096, noNaN: true }),
  freeBytes: bytes,
  totalBytes: bytes.map((n) => n + 65_536),
  jobs: fc.nat({ max: 3000 }),
  draining: fc.boolean(),
  hasMemoryPressure: fc.boolean(),
  hasGpus: fc.boolean(),
  hasForeignJobs: fc.boolean(),
  mountSupport: fc.constantFrom(...mountSupports),
  isSubmitOnly: fc.boolean(),
});

describe('a load report', () => {
  it('is unchanged by a second round trip', async () => {
    const property = fc.property(arbitraryLoadReport, (report) => {
      // Some values have more than one encoding. One round trip chooses the shortest.
      const canonical = decodeLoadReport(encodeLoadReport(report), 0);
      expect(decodeLoadReport(encodeLoadReport(canonical), 0)).toEqual(canonical);
    });
    await fc.assert(property, { numRuns: 2000 });
  });

  it('decodes close to the measured values, never understating age or overstating free memory', async () => {
    const property = fc.property(measured, (report) => {
      const decoded = decodeLoadReport(encodeLoadReport(report), 0);
      expect(decoded).toMatchObject({
        id: report.id,
        sequence: report.sequence,
        draining: report.draining,
        hasMemoryPressure: report.hasMemoryPressure,
        hasGpus: report.hasGpus,
        hasForeignJobs: report.hasForeignJobs,
        mountSupport: report.mountSupport,
        isSubmitOnly: report.isSubmitOnly,
      });
      expect(decoded.ageMs).toBeGreaterThanOrEqual(report.ageMs);
      expect(decoded.ageMs).toBeLessThanOrEqual(report.ageMs * 1.008 + 4);
      for (const key of ['load', 'loadavg', 'cpus'] as const) {
        const unit = key === 'cpus' ? 0.125 : 0.016;
        expect(Math.abs(decoded[key] - report[key])).toBeLessThanOrEqual(report[key] / 256 + unit);
      }
      expect(decoded.freeBytes).toBeLessThanOrEqual(report.freeBytes);
      expect(decoded.totalBytes).toBeLessThanOrEqual(report.totalBytes);
      expect(decoded.jobs).toBeLessThanOrEqual(report.jobs);
      expect(decoded.jobs).toBeGreaterThanOrEqual(report.jobs * 0.93);
    });
    await fc.assert(property, { numRuns: 2000 });
  });

  it('changes only its age when it is relayed', async () => {
    const property = fc.property(
      arbitraryLoadReport,
      fc.nat({ max: 200_000 }),
      (report, heldMs) => {
        const relayed = encodeLoadReport(report);
        const before = decodeLoadReport(relayed, 0);
        writeAge(relayed, 0, before.ageMs + heldMs);
        const after = decodeLoadReport(relayed, 0);
        expect({ ...after, ageMs: 0 }).toEqual({ ...before, ageMs: 0 });
      },
    );
    await fc.assert(property);
  });

  it('decodes any bytes without throwing', async () => {
    const any = fc.uint8Array({ minLength: LOAD_REPORT_BYTES, maxLength: LOAD_REPORT_BYTES });
    const property = fc.property(any, (wire) => {
      const { cpus, load } = decodeLoadReport(wire, 0);
      expect(cpus).toBeGreaterThan(0);
      expect(load).toBeGreaterThanOrEqual(0);
      expect(readSequence(wire, 0)).toBeLessThan(2 ** 32);
      expect(readAgeMs(wire, 0)).toBeLessThan(300_000);
    });
    await fc.assert(property);
  });
});

describe('encoded memory sizes', () => {
  it('are never rounded up, and lose at most 0.1% or 1 KiB', async () => {
    const property = fc.property(bytes, (amount) => {
      const decoded = decodeMemory(encodeMemory(amount));
      expect(decoded).toBeLessThanOrEqual(amount);
      expect(amount - decoded).toBeLessThanOrEqual(Math.max(1024, amount / 1000));
    });
    await fc.assert(property);
  });
});
