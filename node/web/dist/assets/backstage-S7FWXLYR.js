import{a,b,c}from"./chunk-72TIHZWV.js";import"./chunk-3XZGDBFO.js";export{b as enterBackstage,c as enterByLink,a as openBackstage};
