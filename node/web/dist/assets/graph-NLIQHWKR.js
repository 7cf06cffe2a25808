import{g as a,h as b}from"./chunk-RL7XIA7Y.js";import"./chunk-GPK3QH3Z.js";export{b as Graph,a as pollMs};
