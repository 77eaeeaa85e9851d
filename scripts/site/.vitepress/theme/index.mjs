/** The default theme, with diagrams. Only a page that has one loads Mermaid. */
import { useData } from 'vitepress';
import theme from 'vitepress/theme-without-fonts';
import { h, onMounted, ref, useId, watch } from 'vue';

let loaded;
const Diagram = {
  props: ['source'],
  setup(props) {
    const [id, svg, { isDark }] = [useId(), ref(''), useData()];
    async function draw(dark) {
      await (loaded ??= new Promise((onload) => {
        document.head.append(
          Object.assign(document.createElement('script'), { src: '/mermaid.js', onload }),
        );
      }));
      window.mermaid.initialize({ startOnLoad: false, theme: dark ? 'dark' : 'neutral' });
      svg.value = (
        await window.mermaid.render(`${id}-${dark}`, decodeURIComponent(props.source))
      ).svg;
    }
    onMounted(() => watch(isDark, draw, { immediate: true }));
    return () => h('figure', { innerHTML: svg.value });
  },
};

export default { extends: theme, enhanceApp: ({ app }) => app.component('Diagram', Diagram) };
