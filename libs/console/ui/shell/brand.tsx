import type { JSX } from 'preact';
import { PRODUCT_NAME } from '../branding.js';

export function Brand(): JSX.Element {
  return (
    <div class="brand">
      <img src="logo" alt="" />
      <span>{PRODUCT_NAME}</span>
    </div>
  );
}
