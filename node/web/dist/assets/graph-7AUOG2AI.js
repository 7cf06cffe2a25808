import{g as a,h as b}from"./chunk-3IWB7T5K.js";import"./chunk-N22HO5NP.js";export{b as Graph,a as pollMs};
