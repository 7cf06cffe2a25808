import{Ha as r,Ia as o}from"./chunk-XO5WV4JS.js";function t(){return r(o().state).door?.publicUrl??location.origin}export{t as a};
