import{a,b,c}from"./chunk-WBQ7FJ2P.js";import"./chunk-AXI4I5HF.js";export{b as enterBackstage,c as enterByLink,a as openBackstage};
